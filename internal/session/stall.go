package session

import (
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/stack"
)

// stalls tells those who wait for capacity when nobody is going to free any.
type stalls struct {
	trials atomic.Int32 // the leases that trials have now
	tests  atomic.Int32 // those of ordinary tests
}

// askAsTrial is ask for a trial, which waits as long as another one is going to free capacity. Whoever
// else has a cluster may be the enclosing test, or be waiting for it. To other tests, that test counts as running.
func (w *stalls) askAsTrial(acquire func(stalled func() bool)) {
	acquire(func() bool { return w.trials.Load() == 0 && w.tests.Load() > 0 })
}

const (
	askFrame      stack.Symbol = "session.(*stalls).ask" // on each goroutine on which an ordinary test asks for a cluster
	teardownFrame stack.Symbol = "teardown.Run"
)

// ask calls acquire. stalled reports whether the tests of this process are deadlocked unless one that
// waits gets its cluster. It is not safe for concurrent use.
func (*stalls) ask(acquire func(stalled func() bool)) {
	// A look stops the world, so it is taken less and less often.
	var next time.Time
	pause := 20 * time.Millisecond
	acquire(func() bool {
		if time.Now().Before(next) {
			return false
		}
		if blocked(stack.Goroutines()) {
			return true
		}
		next, pause = time.Now().Add(pause), min(2*pause, time.Second)
		return false
	})
}

// blocked reports, by the stacks of all goroutines, whether every test either waits for a cluster or
// is blocked by package testing. No lease ends then: its holder is paused by t.Parallel, or has
// parallel subtests whose slots of -parallel are taken by the tests that wait.
//
// It also reports true if a cluster is asked for on a goroutine that is not a test's, as by Ginkgo or
// a benchmark, because nothing tells who waits for that goroutine.
func blocked(goroutines []stack.Goroutine) bool {
	running := false
	for i, g := range goroutines {
		test := g.Creator.Function == "testing.(*T).Run"
		switch asks := g.In(askFrame); {
		case asks && !test:
			return true
		case asks: // the first is the caller; one that builds or starts waits for a WaitGroup, or under a bound
			waits := g.HasState("select") && !g.In(teardownFrame)
			running = running || i > 0 && !waits
		case test:
			inTesting := len(g.Frames) > 0 && g.Frames[0].Package() == "testing"
			running = running || !inTesting || !g.HasState("chan receive")
		}
	}
	return !running
}
