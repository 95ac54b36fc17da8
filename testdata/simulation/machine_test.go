package simulation

import (
	"bufio"
	"bytes"
	"context"
	"expvar"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	_ "github.com/distkit/dist/testdata/simulation/order/a"
	_ "github.com/distkit/dist/testdata/simulation/order/b"
	"github.com/distkit/dist/testdata/simulation/order/z"
)

// This file has the searches that look for the machine, or for other processes, inside a simulation.

//go:linkname timeNow time.now
func timeNow() (sec int64, nsec int32, mono int64)

//go:linkname cputicks runtime.cputicks
func cputicks() int64

// describeMachine sends all that it can find out, so that the fingerprint covers it.
func describeMachine(ctx context.Context) error {
	for range 100 + noise().IntN(20) {
		hoard = [][]byte{make([]byte, 1<<20)}
	}
	out, _ := connectedPair()
	sec, nsec, mono := timeNow()
	fmt.Fprintln(out, sec, nsec, mono, nanotime(), cputicks(), time.Now(), expvar.Get("memstats"))

	var gc debug.GCStats
	debug.ReadGCStats(&gc)
	fmt.Fprintln(out, gc)
	for _, d := range metrics.All() {
		samples := []metrics.Sample{{Name: d.Name}}
		metrics.Read(samples)
		if v := samples[0].Value; v.Kind() == metrics.KindFloat64Histogram {
			fmt.Fprintln(out, v.Float64Histogram().Counts)
		} else {
			fmt.Fprintln(out, v)
		}
	}
	for _, name := range []string{"heap", "threadcreate", "goroutine", "mutex", "block"} {
		pprof.Lookup(name).WriteTo(out, 1)
	}

	keys := make(map[string]bool)
	for i := range 50 {
		keys[fmt.Sprint(i)] = true
	}
	fmt.Fprintln(out, slices.Collect(maps.Keys(keys)), must(os.Stat(dist.Self(ctx).Dir())).Sys().(*syscall.Stat_t).Ino)
	return nil
}

//dist:nodes=1 simulate
func TestMachine(t *testing.T) {
	explore.Run(t, func(t *explore.T) { dist.Require(t).Do(t.Context(), describeMachine) })
}

// changeSettings returns the settings of the runtime, and changes them.
func changeSettings(context.Context, struct{}) (string, error) {
	defer os.Setenv("GODEBUG", "httplaxcontentlength=1")
	defer func() { runtime.MemProfileRate++ }()
	_, strict := http.ReadRequest(bufio.NewReader(strings.NewReader("GET / HTTP/1.1\r\nContent-Length:\r\n\r\n")))
	return fmt.Sprint(debug.SetGCPercent(7), debug.SetMemoryLimit(1<<30), debug.SetMaxStack(1<<20), debug.SetMaxThreads(500),
		runtime.SetMutexProfileFraction(3), runtime.MemProfileRate, strict != nil), nil
}

//dist:nodes=2 simulate
func TestOwnSettings(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		change := func(node int) string { return must(dist.Call(t.Context(), c.Node(node), changeSettings, struct{}{})) }
		defaults := change(0)
		other := change(1)
		changed := change(0)
		c.Node(0).Restart(t.Context())
		if restarted := change(0); other != defaults || restarted != defaults {
			t.Errorf("at first: %s; on another node: %s; after a restart: %s", defaults, other, restarted)
		}
		if want := "7 1073741824 1048576 500 3 524289 false"; changed != want {
			t.Errorf("after a change: %s, want %s", changed, want)
		}
		if z.Order != "ab" {
			t.Errorf("the packages were initialized in the order %q", z.Order)
		}
	})
}

// A hog is a server that the runtime knows of in many ways.
type hog struct {
	cache   []byte
	mu      sync.Mutex
	workers sync.WaitGroup
	pool    sync.Pool
}

func (h *hog) expire() { time.AfterFunc(time.Minute, h.expire) }

func startHog(context.Context) error {
	h := &hog{cache: bytes.Repeat([]byte{1}, 200<<20)}
	h.expire()
	h.pool.Put(h)
	h.workers.Add(1)
	go h.workers.Wait()
	h.mu.Lock()
	go h.mu.Lock()
	full := make(chan *hog, 1)
	full <- h
	go func() {
		for range 2 {
			defer h.expire()
		}
		full <- h
	}()
	return nil
}

//dist:nodes=1 simulate
func TestDeadMemory(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		n := dist.Require(t).Node(0)
		n.Serve(t.Context(), startHog)
		for range 12 {
			n.Kill()
			n.Restart(t.Context())
		}
	})
}

func sleepInKernel(context.Context) error {
	for range 100 {
		go syscall.Nanosleep(&syscall.Timespec{Sec: 30}, nil)
	}
	return nil
}

// A decoy has the size of the runtime's record of a waiting goroutine, and bad addresses where that has pointers.
type decoy struct {
	words [13]int
	next  *decoy
}

// The kernel wakes the goroutines of a dead process after the collector has run, and all free memory has been used again.
//
//dist:nodes=1 simulate
func TestDeadSleepers(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		n := dist.Require(t).Node(0)
		n.Serve(t.Context(), sleepInKernel)
		time.Sleep(time.Second)
		n.Kill()
		var decoys *decoy
		for range 500_000 {
			decoys = &decoy{[13]int{-1, -1, -1}, decoys}
		}
		time.Sleep(time.Minute)
		runtime.KeepAlive(decoys)
	})
}

//dist:nodes=8 simulate
func TestStartTimes(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		times := must(dist.CallAll(t.Context(), dist.Require(t), startTime, struct{}{}))
		slices.SortFunc(times, time.Time.Compare)
		if len(slices.CompactFunc(times, time.Time.Equal)) < len(times) {
			t.Error("two nodes have started together")
		}
	})
}

// meetLimit is correct on a real machine.
func meetLimit(context.Context) (err error) {
	switch os.Getenv("WAY") {
	case "date":
		err = assume(time.Now().UTC().Format("2006-01-02 15:04") != "2030-01-01 00:00")
	case "poll":
		began := time.Now()
		for range 100_000 {
			_ = time.Now()
		}
		err = assume(!isSimulated() || time.Since(began) < 100*time.Millisecond) // a real machine may be busy
	case "address":
		_, err = net.Dial("tcp", os.Getenv("REAL_ADDR"))
	default:
		_, err = os.ReadFile("/proc/self/maps")
	}
	return err
}

//dist:nodes=1 simulate
func TestLimit(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		connectedPair() // package net probes the machine
		switch os.Getenv("WAY") {
		case "start":
			c.Serve(t.Context(), meetLimit)
		case "sleep":
			time.Sleep(time.Hour)
		case "restart":
			c.Node(0).Kill()
			c.Node(0).Restart(t.Context())
		}
		c.Do(t.Context(), meetLimit)
		if os.Getenv("WAY") == "sleep-later" && !t.Failed() {
			time.Sleep(time.Hour)
		}
	})
}
