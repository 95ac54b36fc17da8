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
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/testenv/freeaddr"
)

var trialLines = []line{{
	name:    "trial_cpu",
	doc:     "CPU time of a trial of the zoo, in all processes, mean of a search of 15 s",
	floor:   "the same 3 servers without dist and faults, and as many operations by 9 clients at full speed",
	measure: measureTrial,
	rounds:  3,
}}

var searchSummary = regexp.MustCompile(`TestExplore: (\d+) trials?(?: \([^)]*\))?, (\d+) operations? in`)

// measureTrial searches the correct server of the zoo, with a seed that depends only on the round.
func measureTrial(ctx context.Context, _ *place, round int) (sample, error) {
	zoo, err := goList(ctx, ".", "{{.Dir}}", "github.com/distkit/dist/bench/zoo")
	if err != nil {
		return sample{}, err
	}
	temp, err := os.MkdirTemp("", "dist-bench-")
	if err != nil {
		return sample{}, err
	}
	defer os.RemoveAll(temp)
	inZoo := func(args ...string) (string, time.Duration, error) {
		cmd := command(ctx, args[0], args[1:]...)
		cmd.Dir = zoo
		cmd.Env = append(os.Environ(), "ZOO_BUG=", "DIST_EXPLORE=15s", "DIST_EXPLORE_SHRINK=0", fmt.Sprint("DIST_SEED=", round+1),
			"DIST_CONFIG="+filepath.Join(temp, "distributed.toml"), "DIST_ARTIFACTS_DIR="+filepath.Join(temp, "artifacts"))
		out, err := cmd.CombinedOutput()
		if err != nil {
			return "", 0, fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out)
		}
		return string(out), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
	}

	// Both sides run one executable, and the search does not pay for building it.
	server, test := filepath.Join(temp, "server"), filepath.Join(temp, "zoo.test")
	config, err := os.ReadFile(filepath.Join(zoo, "distributed.toml"))
	if err != nil {
		return sample{}, err
	}
	config = regexp.MustCompile(`(?m)^package = .*`).ReplaceAll(config, []byte(`command = ["./server"]`))
	config = regexp.MustCompile(`(?m)^instrument = .*`).ReplaceAll(config, nil)
	if err := os.WriteFile(filepath.Join(temp, "distributed.toml"), config, 0o600); err != nil {
		return sample{}, err
	}
	for _, args := range [][]string{{"go", "build", "-o", server, "./server"}, {"go", "test", "-c", "-o", test}} {
		if _, _, err := inZoo(args...); err != nil {
			return sample{}, err
		}
	}

	out, cpu, err := inZoo(test, "-test.v", "-test.run=^TestExplore$/^search$")
	if err != nil {
		return sample{}, err
	}
	found := searchSummary.FindStringSubmatch(out)
	if found == nil || found[1] == "0" {
		return sample{}, fmt.Errorf("the search of the zoo has completed no trial:\n%s", out)
	}
	trials, _ := strconv.Atoi(found[1])
	operations, _ := strconv.Atoi(found[2])
	floor, err := bareTrial(ctx, server, temp, operations/trials)
	return sample{ours: float64(cpu) / float64(trials), floor: float64(floor)}, err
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
