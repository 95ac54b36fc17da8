package execute

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
)

// A step is a step of the plan that is being executed.
type step struct {
	faultplan.Step
	index   int    // in the plan
	earlier []step // the steps before it that run with it
	across  *step  // the step that this one lasts across; may be nil

	// These contexts are canceled as the step progresses, so that other steps can wait for it.
	triggered, injected, undoing, healed context.Context
	trigger, inject, undo, heal          context.CancelFunc
}

// run adds steps to the plan, and executes them. When it returns, the cluster has been healed.
func (x *Executor) run(planned []faultplan.Step) {
	first, began := x.journal.add(planned), time.Now()
	steps := make([]step, len(planned))
	for i := range steps {
		s := &steps[i]
		s.Step, s.index, s.earlier = planned[i], first+i, steps[:i]
		s.healed, s.heal = context.WithCancel(x.ctx)
		s.undoing, s.undo = context.WithCancel(s.healed)
		s.injected, s.inject = context.WithCancel(s.undoing)
		s.triggered, s.trigger = context.WithCancel(s.injected)
		if s.Across && i+1 < len(steps) && !planned[i+1].Healed { // a Healed step would wait for this step
			s.across = &steps[i+1]
		}
	}
	dismiss := x.supervise()
	var wg sync.WaitGroup
	for i := range steps {
		wg.Go(func() {
			s := &steps[i]
			defer s.heal()
			x.sleep(time.Duration(s.At) - time.Since(began))
			if x.awaitTrigger(s) {
				x.execute(s)
			} else {
				x.journal.miss(s.index, "not reached")
			}
		})
	}
	wg.Wait()
	x.revive()
	x.rest(max(time.Until(x.RecessEnd()), 0))
	x.finishActions()
	dismiss()
}

// awaitTrigger waits for a step's trigger, and reports whether the step may still begin then.
func (x *Executor) awaitTrigger(s *step) bool {
	earlier := s.earlier
	if s.With && len(earlier) > 0 {
		<-earlier[len(earlier)-1].triggered.Done()
	}
	if s.Then && len(earlier) > 0 {
		<-earlier[len(earlier)-1].injected.Done()
	}
	if s.Healed {
		for i := range earlier {
			<-earlier[i].healed.Done()
		}
	}
	isFirst := len(earlier) == 0 // as is each step that proves an action, which no budget may prevent
	if !x.mayBegin() || !isFirst && x.isTrafficSpent() {
		return false
	}
	// The step counts as reached before it waits: the operations that it waits for may be what causes a crash. One that is armed
	// throughout counts only if it fires: it begins with the trial, and would keep all earlier steps in every plan.
	if !s.Throughout {
		x.journal.reach(s.index)
	}
	x.expect(s.On, fastPoll)()
	x.sleep(time.Duration(s.After))
	s.trigger()
	return x.mayBegin()
}

func (x *Executor) mayBegin() bool { return !x.decided() && !x.isHalted() }

func (x *Executor) isHalted() bool { return x.Halted != nil && x.Halted() }

// execute injects the fault of a step that has been triggered, and undoes it.
func (x *Executor) execute(s *step) {
	x.journal.update(func(r *Report) { r.Results[s.index].Began = finding.Now() })
	x.Clients.Refill() // operations should be in flight during the fault
	if s.Kind == faultplan.Wait {
		x.Test.Logf("explore: step %d: %s", s.index+1, s.Text(s.index))
		s.inject()
		x.endure(time.Duration(s.For))
		return
	}
	if x.drawn && !s.Throughout {
		x.aim(s)
	}
	nodes := x.resolve(s.Nodes)
	if !faultplan.OnLinks(s.Kind) {
		nodes = slices.DeleteFunc(nodes, func(node string) bool { return !slices.Contains(x.able[s.Kind], node) })
	}
	ops := x.ops(s.Step, nodes, x.resolve(s.Peers))
	if ops == nil {
		x.Test.Logf("explore: step %d skipped, because no node matches its target: %s", s.index+1, s.Text(s.index))
		x.journal.miss(s.index, "skipped: no target")
		return
	}
	x.Test.Logf("explore: step %d: %s", s.index+1, s.Text(s.index))
	x.journal.update(func(r *Report) { r.Results[s.index].Nodes = nodes })
	x.begun.Add(1)
	x.active.Add(1)
	defer x.active.Add(-1)

	switch {
	case s.Kind == fault.Action:
		x.act(s, nodes)
	case s.IsOnMessages():
		x.intercept(s, nodes)
	case s.Kind == fault.ReorderDatagrams, s.Kind == fault.DuplicateDatagrams:
		x.injectAll(s, ops)
		x.endure(s.Args.Delay) // until the last has arrived
	case s.LosesReplies():
		x.loseReplies(s, ops)
	case s.Kind == fault.Reset && s.Rounds > 0:
		defer x.Clients.Hurry()()
		for round := 0; round < s.Rounds && x.mayBegin(); round++ {
			x.injectAll(s, ops)
		}
	case s.Kind == fault.Preempt:
		x.preempt(s, ops)
	default:
		x.injectAll(s, ops)
	}
}

// loseReplies is like injectAll, for the test's own connections.
func (x *Executor) loseReplies(s *step, ops []fault.Op) {
	entered := false
	x.poll(x.paced(faultplan.WaitTimeout), time.Millisecond, func() bool {
		entered = x.own.enter(losingReplies)
		return entered
	})
	if !entered {
		x.journal.miss(s.index, "skipped: a function of the test was running")
		return
	}
	defer x.own.leave(losingReplies)
	defer x.Clients.Hurry()()
	x.injectAll(s, ops)
}

// injectAll applies the ops of a step, and undoes them. Its targets are independent of each other: one may
// be restarting, and wait for another to be back.
func (x *Executor) injectAll(s *step, ops []fault.Op) {
	armed := fault.LifeCycleOf(s.Kind).Armed
	var injected atomic.Int64
	var effective atomic.Bool
	var wg sync.WaitGroup
	for _, op := range ops {
		wg.Go(func() {
			until := x.expect(s.Until, slowPoll)
			undo, end, ok := x.injectOutage(s, op)
			defer end(ok)
			defer x.Clients.Refill()
			defer undo()
			last := injected.Add(1) == int64(len(ops))
			if last || ok && armed { // for armed faults, the first that fires releases the next step
				s.inject()
			}
			if ok {
				effective.Store(true)
				began := time.Now()
				until()
				x.endure(time.Duration(s.For))
				if faultplan.TakesAway(s.Kind) && !s.LosesReplies() {
					x.journal.update(func(r *Report) { r.Outage = max(r.Outage, time.Since(began)) })
				}
				s.undo() // before the deferred undo: a restart may need a goroutine that is parked across this step
			}
		})
	}
	wg.Wait()
	switch {
	case effective.Load():
	case armed:
		x.journal.miss(s.index, "never fired")
	default:
		x.journal.miss(s.index, "skipped: its nodes were down or restarting")
	}
}

// injectOutage is inject, and records the outage that may excuse the exits of other nodes. A step that is armed throughout must not
// excuse any until it has fired.
func (x *Executor) injectOutage(s *step, op fault.Op) (undo func(), end func(tookEffect bool), ok bool) {
	if s.Throughout {
		undo, ok = x.inject(s, op)
		return undo, x.beginOutage(op), ok
	}
	end = x.beginOutage(op)
	undo, ok = x.inject(s, op)
	return undo, end, ok
}

// ops returns the ops that carry out a step on the given nodes; nil if there is nothing to do.
func (x *Executor) ops(s faultplan.Step, nodes, peers []string) (ops []fault.Op) {
	op := fault.Op{Kind: s.Kind, Args: s.Args, Sites: s.Sites, Overlay: fault.Lookup(s.Kind).Layer != fault.Process}
	switch {
	case len(nodes) == 0:
	case s.IsOnMessages():
		op.Nodes, op.Peers, op.Both = nodes, x.allNodes(), true
		ops = append(ops, op)
	case faultplan.OnLinks(s.Kind):
		op.Nodes, op.Peers, op.Both, op.Busy = nodes, peers, s.Both, s.LosesReplies()
		if len(peers) > 1 || len(peers) == 1 && !slices.Equal(nodes, peers) {
			ops = append(ops, op)
		}
	case s.Kind == fault.Partition:
		op.Nodes, op.Sides = x.Targets, [][]string{nodes}
		if len(nodes) < len(op.Nodes) {
			ops = append(ops, op)
		}
	default:
		if s.Kind == fault.Isolate {
			op.Peers = x.Targets
		}
		for _, node := range nodes {
			op.Nodes = []string{node}
			ops = append(ops, op)
		}
	}
	return ops
}
