package execute

import (
	"sync"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/search/faultplan"
)

// maxAcross limits how long goroutines stay parked across the next step. It covers a failover.
const maxAcross = 3 * faultplan.WaitTimeout

// maxPace limits the extra time that a round of a preemption gets because the clients are slow.
const maxPace = 200 * time.Millisecond

// preempt executes a step that parks goroutines.
func (x *Executor) preempt(s *step, ops []fault.Op) {
	var parked []preempt.Parked
	var mu sync.Mutex
	park := func(op fault.Op) (release func(), ok bool) {
		defer x.Clients.Hurry()() // goroutines reach the sites only while there is work
		op, goroutines := x.tryPreempt(op)
		mu.Lock()
		defer mu.Unlock()
		parked = append(parked, goroutines...)
		return sync.OnceFunc(func() { x.undo(op) }), len(goroutines) > 0
	}
	var all, parking sync.WaitGroup
	for _, op := range ops {
		if s.Rounds > 0 {
			all.Go(func() { x.takeTurns(s.Step, op, park) })
			continue
		}
		parking.Add(1)
		all.Go(func() {
			until := x.expect(s.Until, slowPoll)
			release, ok := park(op)
			defer release()
			parking.Done()
			if !ok {
				return
			}
			if s.across != nil {
				select { // an action may be waiting for the parked goroutine
				case <-s.across.undoing.Done():
				case <-time.After(x.paced(maxAcross)):
				}
			}
			until()
			x.sleep(time.Duration(s.For))
		})
	}
	parking.Wait()
	s.inject()
	all.Wait()
	if parked == nil {
		x.journal.miss(s.index, "no goroutine reached the preemption points")
	} else {
		x.journal.park(s.index, parked)
	}
}

// tryPreempt applies a preemption if its node runs.
func (x *Executor) tryPreempt(op fault.Op) (_ fault.Op, parked preempt.Goroutines) {
	if !x.Nodes.Running(op.Nodes[0]) {
		return op, nil
	}
	a, _ := x.Lenient.Apply(x.ctx, op)
	parked, _ = a.Detail.(preempt.Goroutines)
	return a.Op, parked
}

// takeTurns parks one goroutine after another. If the clients make progress without a goroutine, it stays parked during the next
// rounds, so that the same operations overtake several goroutines.
func (x *Executor) takeTurns(s faultplan.Step, op fault.Op, park func(fault.Op) (release func(), ok bool)) {
	defer x.Clients.Hurry()()
	overtaken := func(limit time.Duration) bool {
		if s.Until.Answers == 0 {
			x.sleep(limit)
			return true
		}
		return x.answered(x.answers()+s.Until.Answers, limit)
	}
	// A parked goroutine may hold a lock that all operations need. To detect that, first measure how long operations take while
	// none is parked.
	var pace time.Duration
	if began := time.Now(); s.Until.Answers > 0 {
		overtaken(maxPace)
		pace = time.Since(began)
	}
	op.Args.Window, op.Args.Goroutines = max(op.Args.Window, 2*pace), 1
	var releases []func() // by round
	for round := 0; round < s.Rounds && x.mayBegin(); round++ {
		if oldest := round - max(s.Args.Goroutines, 1); oldest >= 0 {
			releases[oldest]()
		}
		if s.Sites != nil {
			op.Sites = []string{s.Sites[round%len(s.Sites)]}
		}
		release, ok := park(op)
		defer release()
		releases = append(releases, release)
		if !ok || !overtaken(max(time.Duration(s.For), 2*pace)) {
			release()
		}
	}
}
