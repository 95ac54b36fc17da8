package simulation

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"io"
	"math/rand"
	"os"
	"reflect"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"weak"

	"github.com/distkit/dist"
	"github.com/distkit/dist/testdata/simulation/library"
)

// This file has the scripted tests that poll, that use what the runtime fakes, or that depend on the seed.

//dist:simulate=only
func TestPolls(t *testing.T) {
	var (
		mu   sync.Mutex
		rw   sync.RWMutex
		flag atomic.Bool
		m    sync.Map
		done bool
	)
	ch := make(chan int, 1)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	file := t.TempDir() + "/file"
	os.WriteFile(file, nil, 0o600)
	mu.Lock()
	began := time.Now()
	for _, loop := range []struct {
		name   string
		end    func()
		isOver func() bool
	}{
		{"context", cancel, func() bool { return ctx.Err() != nil }},
		{"TryLock", mu.Unlock, mu.TryLock},
		{"lock", func() { rw.Lock(); done = true; rw.Unlock() }, func() bool { rw.RLock(); defer rw.RUnlock(); return done }},
		{"atomic", func() { flag.Store(true) }, func() bool { return flag.Load() }},
		{"len", func() { ch <- 1 }, func() bool { return len(ch) > 0 }},
		{"sync.Map", func() { m.Store(1, 1) }, func() bool { _, ok := m.Load(1); return ok }},
		{"stat", func() { os.Truncate(file, 1) }, func() bool { return must(os.Stat(file)).Size() > 0 }},
		{"Gosched", func() { done = false }, func() bool { runtime.Gosched(); return !done }},
		{"Since", func() { began = time.Time{} }, func() bool { return time.Since(began) > time.Hour }},
	} {
		t.Run(loop.name, func(t *testing.T) {
			time.Sleep(time.Second)
			began := time.Now()
			time.AfterFunc(time.Second, loop.end)
			rounds := 0
			for !loop.isOver() {
				rounds++
			}
			if took := time.Since(began); took > 1100*time.Millisecond || rounds > 25e6 {
				t.Errorf("it took %v, and %d rounds", took, rounds)
			}
		})
	}
}

// hammer has goroutines count under one lock until isOver, and returns the count.
func hammer(goroutines int, isOver func(count int) bool) (count int) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for range goroutines {
		wg.Go(func() {
			for over := false; !over; {
				mu.Lock()
				count++
				over = isOver(count)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	return count
}

//dist:simulate=only
func TestHotLoops(t *testing.T) {
	for _, goroutines := range []int{1, 50} {
		for rounds, limit := range map[int]time.Duration{5000: 50 * time.Millisecond, 1e6: 250 * time.Millisecond} {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			if hammer(goroutines, func(count int) bool { return count >= rounds }); ctx.Err() != nil {
				t.Errorf("%d goroutines have needed over %v for %d rounds", goroutines, limit, rounds)
			}
			cancel()
			time.Sleep(time.Second)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if rounds := hammer(50, func(int) bool { return ctx.Err() != nil }); rounds > 10e6 {
		t.Errorf("a second has taken %d rounds", rounds)
	}

	// Two goroutines wake each other, and read the clock in each turn.
	stamps := make(chan time.Time)
	defer close(stamps)
	go drain(stamps)
	for rounds, end := 0, time.Now().Add(100*time.Millisecond); time.Now().Before(end); rounds++ {
		if stamps <- time.Now(); rounds > 1e6 {
			t.Fatal("a million rounds have taken less than 100 ms")
		}
	}
}

//dist:simulate=only
func TestTimersSendTheTime(t *testing.T) {
	began := time.Now()
	ticker, unwatched := time.NewTicker(time.Second), time.After(time.Second)
	defer ticker.Stop()
	first := <-ticker.C
	time.Sleep(time.Minute)
	for name, sent := range map[string]time.Time{"ticker": first, "unwatched timer": <-unwatched} {
		for _, after := range []time.Duration{sent.Sub(began), sent.Round(0).Sub(began)} { // by the monotonic clock, and by the wall clock
			if after < time.Second || after > 1100*time.Millisecond {
				t.Errorf("the %s has sent %v, which is %v after the start", name, sent, after)
			}
		}
	}
}

// A quadratic cost would take many minutes.
//
//dist:simulate=only
func TestCrowd(t *testing.T) {
	var wg sync.WaitGroup
	for range 200_000 {
		wg.Go(func() {})
	}
	wg.Wait()
}

var pool sync.Pool

var pair = map[string]int{"a": 1, "b": 2}

// facilities has what TestFacility can do, by the value of WAY.
var facilities = map[string]func(*testing.T){
	"allocations": func(*testing.T) { testing.AllocsPerRun(1, func() {}) },
	"benchmark": func(t *testing.T) {
		counted := testing.Benchmark(func(b *testing.B) {
			for range b.N {
				hoard = make([][]byte, 1000)
			}
		})
		looped := testing.Benchmark(func(b *testing.B) {
			for b.Loop() {
				hoard = make([][]byte, 1000)
			}
		})
		t.Log(counted.NsPerOp() / looped.NsPerOp())
	},
	"measures": func(*testing.T) {
		runtime.ReadMemStats(new(runtime.MemStats))
		metrics.Read([]metrics.Sample{{Name: "/gc/heap/live:bytes"}})
		pprof.WriteHeapProfile(io.Discard)
		runtime.AddCleanup(new([64]byte), func(int) {}, 0)
		weak.Make(new([64]byte))
		syscall.Getrusage(syscall.RUSAGE_SELF, new(syscall.Rusage))
	},
	"computes": func(t *testing.T) {
		began, sum := time.Now(), uint64(1)
		for range 100_000_000 {
			sum = sum*sum + 1
		}
		t.Log(sum, time.Since(began))
	},
	"library": func(*testing.T) { library.Export(); library.Open() },
	"collects": func(*testing.T) {
		library.Open()
		runtime.GC()
		time.Sleep(time.Minute) // on real processes, the finalizer ends the test before
	},
	"fails": func(t *testing.T) {
		library.Export()
		debug.SetGCPercent(1)
		runtime.LockOSThread()
		runtime.GOMAXPROCS(1)
		if testing.AllocsPerRun(1, func() { hoard = make([][]byte, 1) }) == 0 {
			t.Error("it does not allocate")
		}
	},
	"procs": func(t *testing.T) {
		if old, now := runtime.GOMAXPROCS(7), runtime.GOMAXPROCS(0); old != 4 || now != 7 {
			t.Error(old, now)
		}
	},
	"profile": func(*testing.T) { pprof.StartCPUProfile(io.Discard) },

	"plain": func(t *testing.T) {
		t.Parallel()
		for _, name := range []string{"a", "b"} {
			t.Run(name, func(t *testing.T) {
				var mu sync.Mutex
				mu.Lock()
				fmt.Println(pair, reflect.DeepEqual(pair, map[string]int{"a": 1, "b": 2}), must(json.Marshal(pair)))
				t.Log(len(must(os.ReadFile(os.Getenv("DIST_CONFIG")))), len(must(os.ReadDir(os.Getenv("REAL_DIR")))))
				for range map[int]int{1: 1} {
				}
				select {
				case make(chan int, 1) <- 1:
				case <-t.Context().Done():
				}
			})
		}
	},
	"goroutine": func(*testing.T) { go func() {}() },
	"parallel":  func(t *testing.T) { t.Run("", func(t *testing.T) { t.Parallel() }) },
	"timer":     func(*testing.T) { time.NewTimer(time.Second) },
	"sleep":     func(*testing.T) { time.Sleep(1) },
	"clock":     func(t *testing.T) { t.Log(time.Now().UnixNano()) },
	"rand":      func(*testing.T) { rand.Int() },
	"crypto":    func(*testing.T) { cryptorand.Text() },
	"urandom":   func(*testing.T) { must(os.Open("/dev/urandom")).Read(make([]byte, 1)) },
	"maphash":   func(*testing.T) { maphash.MakeSeed() },
	"pool":      func(*testing.T) { pool.Put(new(int)) },
	"tempdir":   func(t *testing.T) { t.TempDir() },
	"directory": func(*testing.T) { must(os.Open(".")).Readdirnames(0) },
	"node":      func(t *testing.T) { dist.Require(t) },
	"pipe":      func(*testing.T) { os.Pipe() },
	"variable":  func(*testing.T) { os.Getenv("DIST_SEED") },
	"map": func(*testing.T) {
		for range pair {
		}
	},
	"sync.Map": func(*testing.T) {
		for range values.Range {
		}
	},
	"select": func(*testing.T) {
		select {
		case make(chan int, 1) <- 1:
		case make(chan int, 1) <- 2:
		}
	},
}

//dist:simulate
func TestFacility(t *testing.T) {
	if way := facilities[os.Getenv("WAY")]; way != nil {
		way(t)
	}
}
