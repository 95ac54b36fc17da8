package observe

import (
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/cluster/session/poll"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/sys/simulated"
)

// This file has what a lease and a trial need of all their observations.

type observers struct {
	mu  sync.Mutex
	all []*Observer
}

// registered is set in the scope of each lease that has had an observation.
var registered scope.Key[*observers]

func register(o *Observer) {
	r := registered.Default(o.Tenant.Scope, new(observers))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = append(r.all, o)
}

func observersOf(s *scope.Scope) []*Observer {
	r := registered.Get(s)
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.all)
}

// Forget drops the observations of a lease that has ended.
func Forget(s *scope.Scope) { registered.Delete(s) }

// LastStates describes the nodes as they were when the test failed. It leaves out what the failure of a check has shown.
func LastStates(s *scope.Scope) (lines []string) {
	for _, o := range observersOf(s) {
		o.change(func() {
			lanes := o.atFailure
			if lanes == nil {
				lanes = o.lanes
			}
			if !o.hasReported {
				lines = append(append(lines, o.Name+", as last observed:"), o.lines(lanes)...)
			}
		})
	}
	return lines
}

// longestWait is the longest time to converge that a search waits for. A trial needs about three times that.
func longestWait() time.Duration {
	if simulated.On {
		return 12 * time.Hour
	}
	return time.Minute
}

// eachConvergence calls f with the checks that a search waits for, and with their Observer's mu held.
func eachConvergence(s *scope.Scope, f func(*Observer, *check)) {
	for _, o := range observersOf(s) {
		o.change(func() {
			for _, c := range o.checks {
				if c.converges() && c.within <= longestWait() && c.doubts < eventually.MaxRounds {
					f(o, c)
				}
			}
		})
	}
}

// TimeToConverge returns the longest time that a check of a trial gives the nodes; 0 if there is no such check.
func TimeToConverge(s *scope.Scope) (longest time.Duration) {
	eachConvergence(s, func(_ *Observer, c *check) { longest = max(longest, c.within) })
	return longest
}

// Remaining returns how long to wait before the checks of convergence may have run on the nodes as they are now; 0 once they have.
func Remaining(s *scope.Scope) (wait time.Duration) {
	eachConvergence(s, func(o *Observer, c *check) {
		for _, set := range o.sets {
			// Each member may keep answering, although never all in one round.
			if due := c.due(set); c.ranAt.Before(due) && time.Since(due) < 2*c.within {
				wait = max(wait, time.Until(due), c.within/16, poll.Interval)
			}
		}
	})
	return wait
}

// Poll returns after a round of each observation.
func Poll(s *scope.Scope) {
	for _, o := range observersOf(s) {
		o.await(request{})
	}
}
