package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/distkit/dist/internal/sys/host"
)

// coreLines need no idle machine, since a trial that waits for a core counts as running.
var coreLines = []line{busyTrialsLine(2), busyTrialsLine(8)}

func busyTrialsLine(cores int) line {
	return line{
		name:    fmt.Sprint("busy_trials_", cores),
		doc:     fmt.Sprintf("time for which trials of twenty serial tests with nodes run, under go test with GOMAXPROCS=%d (goal: ratio ≥ 0.8)", cores),
		floor:   "so many trials all the time",
		measure: inPackage("testdata/trio", func(ctx context.Context, z zoo) (sample, error) { return z.busyTrials(ctx, cores) }),
		rounds:  3,
	}
}

// busyTrials samples the running trials, from the first that it sees to the last.
func (z zoo) busyTrials(ctx context.Context, cores int) (s sample, _ error) {
	z.env = append(z.env, "DIST_SEED=", "DIST_EXPLORE=", "DIST_SIMULATE=", fmt.Sprint("GOMAXPROCS=", cores))
	cmd := z.command(ctx, z.test, "-test.run=^TestSerial")
	if err := cmd.Start(); err != nil {
		return s, err
	}
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	var first time.Time
	for last := time.Now(); ; last = time.Now() {
		select {
		case err := <-ended:
			if err == nil && first.IsZero() {
				err = errors.New("no trial was seen")
			}
			return s, err
		case <-time.After(5 * time.Millisecond):
		}
		if n := runningTrials(cmd.Process.Pid); n > 0 {
			if first.IsZero() {
				first = last
			}
			s.ours, s.floor = s.ours+float64(time.Since(last))*float64(n), float64(time.Since(first))*float64(cores)
		}
	}
}

// runningTrials counts the descendants of a process that run a trial. A server that waits for a job, or for its worker, sleeps.
func runningTrials(pid int) (n int) {
	for _, child := range host.Children(pid) {
		args := host.Arguments(child)
		if p, ok := host.Stat(child); ok && p.State != "S" && args != nil && strings.HasSuffix(args[0], ".simulated.test") {
			n++
		}
		n += runningTrials(child)
	}
	return n
}
