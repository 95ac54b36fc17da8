package session

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/stack"
)

// stalls tells those who wait for capacity when nobody is going to free any.
type stalls struct {
	asking sync.Map     // has the ids of the goroutines on which ordinary tests ask for a cluster
	trials atomic.Int32 // the leases that trials have now
	tests  atomic.Int32 // those of ordinary tests
}

// watchTrial is watch for a trial, which waits as long as another one is going to free capacity. Whoever
// else has a cluster may be the enclosing test, or be waiting for it. To other tests, that test counts as running.
func (w *stalls) watchTrial() (stalled func() bool, done func()) {
	return func() bool { return w.trials.Load() == 0 && w.tests.Load() > 0 }, func() {}
}

// watch notes that the caller asks for a cluster, until done. stalled reports whether the tests of
// this process are deadlocked unless one that waits gets its cluster. It is not safe for concurrent use.
func (w *stalls) watch() (stalled func() bool, done func()) {
	id, _ := stack.Goroutine()
	w.asking.Store(id, true)
	// A look stops the world, so it is taken less and less often.
	var next time.Time
	pause := 20 * time.Millisecond
	return func() bool {
		if time.Now().Before(next) {
			return false
		}
		if w.blocked(string(stack.All())) {
			return true
		}
		next, pause = time.Now().Add(pause), min(2*pause, time.Second)
		return false
	}, func() { w.asking.Delete(id) }
}

// blocked reports, by the stacks of all goroutines, whether every test either waits for a cluster or
// is blocked by package testing. No lease ends then: its holder is paused by t.Parallel, or has
// parallel subtests whose slots of -parallel are taken by the tests that wait.
//
// It also reports true if a cluster is asked for on a goroutine that is not a test's, as by Ginkgo or
// a benchmark, because nothing tells who waits for that goroutine.
func (w *stalls) blocked(stacks string) bool {
	running := false
	for i, goroutine := range strings.Split(stacks, "\n\n") {
		header, frames, _ := strings.Cut(goroutine, "\n")
		test := strings.Contains(frames, "\ncreated by testing.(*T).Run ")
		id, _, _ := strings.Cut(strings.TrimPrefix(header, "goroutine "), " ")
		switch _, asks := w.asking.Load(id); {
		case asks && !test:
			return true
		case asks: // the first is the caller; one that builds or starts waits for a WaitGroup, or under a bound
			waits := strings.Contains(header, "[select") && !strings.Contains(frames, "/internal/core/teardown.Run(")
			running = running || i > 0 && !waits
		case test:
			running = running || !strings.HasPrefix(frames, "testing.") || !strings.Contains(header, "[chan receive")
		}
	}
	return !running
}
