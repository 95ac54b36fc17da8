//go:build unix

package preempt

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/fault/preempt/hook"
	"github.com/distkit/dist/internal/fault/preempt/sitename"
)

// executable returns a file that describes sites, whose IDs are 0x101, 0x202 and so on.
func executable(t *testing.T, names ...string) string {
	text := strings.Repeat("\x00", 1<<20-20) // the first straddles the end of the reader's buffer
	for i, name := range names {
		text += fmt.Sprintf("%s%08x\tp\t%s\tp.go\t%d\tcode\n%[1]sno site", sitename.Marker, 0x101*(i+1), name, i+1)
	}
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// A worker passes a site again and again.
type worker struct{ passes atomic.Int64 }

// attach makes this process a node with a worker for each site.
func attach(t *testing.T, names ...string) (*Board, []worker) {
	b, err := NewBoard(t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	variable, err := b.Begin(executable(t, names...))
	if err != nil {
		t.Fatal(err)
	}
	hook.Attach(strings.TrimPrefix(variable, hook.Env+"="))
	workers := make([]worker, len(names))
	var all sync.WaitGroup
	for i := range workers {
		all.Go(func() {
			for t.Context().Err() == nil {
				hook.Site(uint32(0x101*(i+1)), "")
				workers[i].passes.Add(1)
				runtime.Gosched()
			}
		})
	}
	t.Cleanup(func() {
		b.Close()
		all.Wait()
	})
	return b, workers
}

// goesOn waits until the worker has passed its site many more times.
func (w *worker) goesOn(t *testing.T) {
	t.Helper()
	for before, began := w.passes.Load(), time.Now(); w.passes.Load() < before+1000; runtime.Gosched() {
		if time.Since(began) > time.Minute {
			t.Fatal("a goroutine stays parked")
		}
	}
}

func park(t *testing.T, b *Board, r Request) []Parked {
	t.Helper()
	r.Window = time.Minute
	parked, err := b.Park(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return parked
}

func TestParkAndRelease(t *testing.T) {
	b, workers := attach(t, "p.f: before a", "p.g: before b", "p.h: before c")
	parked := park(t, b, Request{ID: 1, Sites: []string{"p.f: before a"}})
	if len(parked) != 1 || !strings.HasPrefix(parked[0].String(), "p.go:1, before a:\n  1 | code\n  github.com/distkit/dist/internal/fault/preempt.attach.func1\n") {
		t.Fatalf("parked %v", parked)
	}
	park(t, b, Request{ID: 2, Sites: []string{"p.g"}})
	first, second := workers[0].passes.Load(), workers[1].passes.Load()
	if workers[2].goesOn(t); workers[0].passes.Load() != first {
		t.Error("a parked goroutine has gone on")
	}
	b.Release(1)
	if workers[0].goesOn(t); workers[1].passes.Load() != second {
		t.Error("the goroutine of another request was released")
	}
	b.ReleaseAll()
	workers[1].goesOn(t)
	if parked := park(t, b, Request{ID: 3, Limit: 2}); len(parked) != 2 {
		t.Errorf("with a limit of 2, parked %v", parked)
	}
}

func TestParkAtRareSites(t *testing.T) {
	b, workers := attach(t, "p.f: before a")
	b.Begin(executable(t, "p.f: before a", "p.g: before b")) // the second has no worker
	workers[0].goesOn(t)
	hook.Site(0x202, "")
	a, err := b.arm(Request{ID: 1, Rare: true})
	if _, rare := a.sites[0x202]; err != nil || !rare || len(a.sites) != 1 {
		t.Errorf("armed %v (%v), want only the site that was reached once", a.sites, err)
	}
	b.disarm(a)
}

func TestShutdownWaitsOnlyBriefly(t *testing.T) {
	b, workers := attach(t, "p.f: before a")
	park(t, b, Request{ID: 1})
	began := time.Now()
	defer b.Stopping()()
	if workers[0].goesOn(t); time.Since(began) < stopDelay {
		t.Errorf("the goroutine went on after only %v", time.Since(began))
	}
}

//go:noinline
func getter() { hook.Site(0x101, "") }

//go:noinline
func rareCaller() { getter() }

func TestParkByCaller(t *testing.T) {
	b, _ := attach(t, "p.getter: before a") // whose worker arrives all the time
	const where = "p.getter: before a, called by github.com/distkit/dist/internal/fault/preempt.rareCaller"
	done := make(chan struct{})
	defer func() { <-done }()
	defer b.ReleaseAll()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		defer close(done)
		for tick := time.Tick(time.Millisecond); ctx.Err() == nil; <-tick {
			rareCaller()
		}
	}()
	if parked := park(t, b, Request{ID: 1, Sites: []string{where}}); len(parked) != 1 || parked[0].Where() != where {
		t.Errorf("parked %v", parked)
	}
}

// The kernel drops the lock of a process that dies.
func TestReleasedWhenTheTestIsGone(t *testing.T) {
	b, workers := attach(t, "p.f: before a")
	park(t, b, Request{ID: 1})
	b.lock.Close()
	workers[0].goesOn(t)
}

func TestSelect(t *testing.T) {
	all, err := Sites(executable(t, "p.f: before a", "p.f: after a", "p.ff: before a"))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string][]int{"p.f: after a": {2}, "p.ff": {3}, "p.ff: before what has been fixed": {3}, "p.gone: before a": nil} {
		selected, err := Select(all, []string{name})
		var lines []int
		for _, s := range selected {
			lines = append(lines, s.Line)
		}
		if !slices.Equal(lines, want) || (err != nil) != (want == nil) {
			t.Errorf("%s selects the lines %v (%v), want %v", name, lines, err, want)
		}
	}
}

func TestMatches(t *testing.T) {
	for pattern, want := range map[string]bool{
		"all": true, "example.com/kv/store/": true, "example.com/kv/store": true, "example.com/...": true, "example.com/kv/store/...": true, ".../store": true,
		"./...": true, "./store": true, "../kv/...": true, "/src/kv/...": true,
		".": false, "example.com/kv": false, "example.com/kv/sto/...": false, "./other/...": false, "example_com/...": false,
	} {
		if got := Matches(pattern, "/src/kv", "example.com/kv/store", "/src/kv/store"); got != want {
			t.Errorf("%s matches: %t, want %t", pattern, got, want)
		}
	}
}
