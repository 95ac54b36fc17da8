package session

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/runtime/manager"
)

// stalls tells the tests that wait for capacity when no other test is going to free any.
type stalls struct {
	trials atomic.Int32 // the number of leases that trials hold now
	tests  atomic.Int32 // the number of leases that scripted tests hold now
}

// acquireAsTrial waits for the cluster of a trial, as long as another trial is going to free capacity. A scripted test that
// holds a cluster may be the enclosing test, or may be waiting for it. To other tests, the enclosing test counts as running.
func (s *Session) acquireAsTrial(ctx context.Context, r manager.Request) (*manager.Lease, error) {
	r.Stalled = func() bool { return s.stalls.trials.Load() == 0 && s.stalls.tests.Load() > 0 }
	return s.manager.Acquire(ctx, r)
}

const (
	acquireFrame  stack.Symbol = "session.(*Session).Acquire"
	trialFrame    stack.Symbol = "session.(*Session).acquireAsTrial"
	teardownFrame stack.Symbol = "teardown.Run"
)

// testsAreStalled returns the [manager.Request.Stalled] of a scripted test. That function is not safe for concurrent use.
func testsAreStalled() func() bool {
	// Each check stops the world, so checks become less and less frequent.
	var next time.Time
	pause := 20 * time.Millisecond
	return func() bool {
		if time.Now().Before(next) {
			return false
		}
		if blocked(stack.Goroutines()) {
			return true
		}
		next, pause = time.Now().Add(pause), min(2*pause, time.Second)
		return false
	}
}

// blocked reports, given the stacks of all goroutines, whether every test either waits for a cluster or is blocked by package
// testing. No lease can end then: its holder is paused by t.Parallel, or has parallel subtests whose -parallel slots are taken by
// the waiting tests.
//
// It also reports true if a cluster is requested on a goroutine that is not a test's, as by Ginkgo or a benchmark, because there
// is no way to know what is waiting for that goroutine.
func blocked(goroutines []stack.Goroutine) bool {
	running := false
	for i, g := range goroutines {
		test := g.Creator.Function == "testing.(*T).Run"
		switch asks := g.In(acquireFrame) && !g.In(trialFrame); {
		case asks && !test:
			return true
		case asks: // the first goroutine is the caller; a goroutine that builds or starts waits for a WaitGroup, or with a timeout
			waits := g.HasState("select") && !g.In(teardownFrame)
			running = running || i > 0 && !waits
		case test:
			inTesting := len(g.Frames) > 0 && g.Frames[0].Package() == "testing"
			running = running || !inTesting || !g.HasState("chan receive")
		}
	}
	return !running
}
