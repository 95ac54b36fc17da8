//go:build unix

package inside

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// calls measures round trips. With one caller a sample is the median of all of
// them, with several it is the time that passes per call.
func calls(t *testing.T) {
	c := dist.Require(t)
	f, stop, err := startFrames()
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	if job.Load > 0 {
		path, err := os.Executable()
		if err != nil {
			t.Fatal(err)
		}
		p, err := startBareProcess(path, os.Args, Job{Kind: Spin, Load: job.Load})
		if err != nil {
			t.Fatal(err)
		}
		defer p.End()
	}
	arg := bytes.Repeat([]byte{'x'}, job.Size)
	ctx := t.Context()
	inTurns(t, func() ([]float64, error) {
		return round(func() error {
			out, err := dist.Call(ctx, c.Node(0), echo, arg)
			return same(arg, out, err)
		})
	}, func() ([]float64, error) {
		return round(func() error { return same(arg, f.call(arg), nil) })
	})
}

func same(arg, out []byte, err error) error {
	if err == nil && len(out) != len(arg) {
		err = fmt.Errorf("%d bytes came back of %d", len(out), len(arg))
	}
	return err
}

// round times the calls of the job's callers: one by one if there is one caller, or
// all together, per call.
func round(call func() error) ([]float64, error) {
	if job.Callers == 1 {
		times := make([]float64, job.Calls)
		for i := range times {
			time.Sleep(job.Pause)
			start := time.Now()
			if err := call(); err != nil {
				return nil, err
			}
			times[i] = since(start)
		}
		return times, nil
	}
	errs := make([]error, job.Callers)
	var wg sync.WaitGroup
	start := time.Now()
	for i := range errs {
		wg.Go(func() {
			for range job.Calls {
				errs[i] = errors.Join(errs[i], call())
			}
		})
	}
	wg.Wait()
	return []float64{since(start) / float64(job.Callers*job.Calls)}, errors.Join(errs...)
}

// leases measures dist.Require where clean used nodes are ready.
// Each lease is a subtest's, ended before the next.
func leases(t *testing.T) {
	const warm, n = 2, 10
	var ours, floor []float64
	for i := range warm + n {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			start := time.Now()
			c := dist.Require(t)
			took := since(start)
			if i < warm {
				return
			}
			if c.Reused() != job.Reuse {
				t.Fatalf("cluster reused: %v, want %v", c.Reused(), job.Reuse)
			}
			ours = append(ours, took)
			// The first thing that a node is asked tells it also who it is. That is no part of a floor.
			if err := c.WaitHealthy(t.Context()); err != nil {
				t.Fatal(err)
			}
			start = time.Now()
			callAll(t, c)
			floor = append(floor, since(start))
		})
	}
	if t.Failed() {
		return
	}
	emit(Sample{Ours: median(ours), Floor: median(floor)})
}

// stops measures the end of a lease, from the end of the test that has it.
func stops(t *testing.T) {
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	const n = 5
	var ours, floor []float64
	for i := range n {
		var start time.Time
		ok := t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Cleanup(func() { ours = append(ours, since(start)) })
			c := dist.Require(t)
			callAll(t, c)
			t.Cleanup(func() { start = time.Now() })
		})
		if !ok {
			return
		}
		processes, err := StartBareProcesses(path, os.Args, job.Nodes)
		if err != nil {
			t.Fatal(err)
		}
		start = time.Now()
		var wg sync.WaitGroup
		for _, p := range processes {
			wg.Go(func() {
				if err := p.End(); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		floor = append(floor, since(start))
	}
	emit(Sample{Ours: median(ours), Floor: median(floor)})
}
