package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/testenv/freeaddr"
)

var trialLines = append([]line{{
	name:    "trial_cpu",
	doc:     "CPU time of a trial of the zoo, in all processes, mean of a search of 15 s",
	floor:   "the same 3 servers without dist and faults, and as many operations by 9 clients at full speed",
	measure: inZoo(measureTrial),
	rounds:  3,
}}, simulationLines()...)

func measureTrial(ctx context.Context, z zoo) (sample, error) {
	server := filepath.Join(z.temp, "server")
	if _, err := combinedOutput(z.command(ctx, "go", "build", "-o", server, "./server")); err != nil {
		return sample{}, err
	}
	s, err := z.search(ctx, "off", 15*time.Second)
	if err != nil {
		return sample{}, err
	}
	floor, err := bareTrial(ctx, server, z.temp, s.operations/s.trials)
	return sample{ours: float64(s.cpu) / float64(s.trials), floor: float64(floor)}, err
}

// bareTrial starts three servers, has them answer some operations, and kills them. It returns the CPU
// time of the servers and of the clients, which run in this process.
func bareTrial(ctx context.Context, server, temp string, operations int) (time.Duration, error) {
	const nodes, clients = 3, 9
	addrs, err := freeaddr.Reserve(2 * nodes)
	if err != nil {
		return 0, err
	}
	before := cpuTime()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	var servers sync.WaitGroup
	stop := func() {
		cancel()
		servers.Wait()
	}
	defer stop()
	for i := range nodes {
		cmd := exec.CommandContext(ctx, server, fmt.Sprint("-id=", i+1), "-client="+addrs[i], "-peer="+addrs[nodes+i],
			"-peers="+strings.Join(addrs[nodes:], ","), "-snapshot-every=60")
		cmd.Env = append(os.Environ(), "ZOO_BUG=")
		if cmd.Dir, err = os.MkdirTemp(temp, "node-"); err == nil {
			err = cmd.Start()
		}
		if err != nil {
			return 0, err
		}
		servers.Go(func() { cmd.Wait() })
	}

	var begun atomic.Int64
	var wg sync.WaitGroup
	errs := make([]error, clients)
	for i := range clients {
		wg.Go(func() {
			client := &http.Client{Transport: new(http.Transport)}
			defer client.CloseIdleConnections()
			for n := begun.Add(1); n <= int64(operations) && errs[i] == nil; n = begun.Add(1) {
				method := []string{http.MethodGet, http.MethodPut}[n%2]
				errs[i] = operate(ctx, client, method, fmt.Sprintf("http://%s/kv/%d", addrs[i%nodes], n/100))
			}
		})
	}
	wg.Wait()
	stop()
	return cpuTime() - before, errors.Join(errs...)
}

// operate retries a request until a server has performed it: at first there is no leader.
func operate(ctx context.Context, client *http.Client, method, url string) error {
	for {
		req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader("1"))
		if err != nil {
			return err
		}
		resp, err := client.Do(req)
		if err == nil {
			io.Copy(io.Discard, resp.Body)
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK || resp.StatusCode == http.StatusNotFound {
				return nil
			}
			err = errors.New(resp.Status)
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("%s %s: %w", method, url, err)
		}
	}
}

// cpuTime returns the CPU time of this process and of the children that it has waited for.
func cpuTime() (total time.Duration) {
	for _, who := range []int{unix.RUSAGE_SELF, unix.RUSAGE_CHILDREN} {
		var u unix.Rusage
		unix.Getrusage(who, &u)
		total += time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	return total
}
