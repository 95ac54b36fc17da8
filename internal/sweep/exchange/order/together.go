package order

import (
	"context"
	"slices"
	"time"

	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/sys/sleep"
)

// This file releases two writes together, for the races inside a server.

// A Pair is an order that holds a write of each request, and then releases both.
type Pair struct {
	Order
	// Writes are by request, as seen in an earlier run. So is how long the server took for each.
	Writes [2]*tap.Exchange
	Took   [2]time.Duration

	// Mirror, unless it is nil, holds the same writes with the other leader. What precedes them may then have other results.
	Mirror *Order

	key [2]Point // the same for either leader
}

// Pairs returns those that some runs with one preemption have shown to be possible: while the leader was held at a write, the other
// request got an answer to one that may race with it. Writes behind a lock never do.
//
// alone says that each request has only one statement. Those two are then a pair unless both only read.
func (p *Profile) Pairs(traces []*Trace, alone bool) (pairs []Pair) {
	for _, t := range traces {
		held := t.heldStatement()
		if held == nil {
			continue
		}
		for _, step := range t.Slices[1].Steps {
			mayRace := held.Access().MayRace(step.Access())
			writes := !held.Access().ReadOnly || !step.Access().ReadOnly
			blocked := t.Slices[1].Wait != nil && (step.answered.IsZero() || step.answered.After(t.Slices[1].Ended))
			if !(mayRace || alone && writes) || held.Group != step.Group || blocked || !p.isUsual(held) || !p.isUsual(step) {
				continue
			}
			pair := newPair(t, held, step)
			if i := slices.IndexFunc(pairs, func(known Pair) bool { return known.key == pair.key }); i < 0 {
				pairs = append(pairs, pair)
			} else if pairs[i].Leader != pair.Leader {
				pairs[i].Mirror = &pair.Order
			}
		}
	}
	return pairs
}

// isUsual reports whether a step is worth holding, and may be expected in the next run.
func (p *Profile) isUsual(s *Step) bool {
	return !s.exempt && !s.Prepares() && !s.OfOther() && p.recurs(s)
}

// heldStatement returns the step that the trace's first preemption has held, or the one that executes it; nil if there is none.
func (t *Trace) heldStatement() *Step {
	held := t.Slices[0].Preempted
	if held == nil || len(t.Slices) < 3 {
		return nil
	}
	if i := slices.IndexFunc(t.Slices[2].Steps, func(s *Step) bool { return held.IsExecutedBy(s.Exchange) }); i >= 0 {
		return t.Slices[2].Steps[i]
	}
	return held
}

func newPair(t *Trace, held, other *Step) Pair {
	// The point of the held step is that of the slice in which it has passed.
	first := Point{Command: held.point.Command, Occurrence: 1}
	for _, s := range t.Slices[0].Steps {
		if s.point.Command == first.Command {
			first.Occurrence++
		}
	}
	pair := Pair{Order: Order{Leader: t.Order.Leader, Preemptions: []Point{first, other.point}, Together: true}}
	for i, s := range []*Step{held, other} {
		pair.Writes[s.request], pair.key[s.request] = s.Exchange, pair.Preemptions[i]
		pair.key[s.request].Slice = 0
		if !s.answered.IsZero() {
			pair.Took[s.request] = s.answered.Sub(s.Passed)
		}
	}
	return pair
}

// An Aim says how two writes are released together. No two of them can be at the very same time.
type Aim struct {
	Early int           // the request that is released first
	Lag   time.Duration // until the other is
}

// holdsBoth reports whether the slice that has just ended completes an order that is Together.
func (s *Scheduler) holdsBoth() bool {
	all := s.trace.Slices
	return s.Order.Together && len(all) == 2 && all[0].Preempted != nil && all[1].Preempted != nil
}

// releaseBoth lets the two preempted steps pass, and from then on all others, until both calls have returned. To go on switching
// would only add a wait for each lock.
func (s *Scheduler) releaseBoth(ctx context.Context) {
	for _, slice := range s.trace.Slices {
		s.trace.Together[slice.Request] = slice.Preempted
	}
	for _, request := range []int{s.Aim.Early, 1 - s.Aim.Early} {
		if request != s.Aim.Early && s.Aim.Lag > 0 {
			sleep.For(ctx, s.Aim.Lag)
		}
		s.trace.Together[request].Passed = time.Now()
		close(s.trace.Together[request].release)
		s.requests[request].held = slices.DeleteFunc(s.requests[request].held, func(step *Step) bool { return step == s.trace.Together[request] })
	}
	for ctx.Err() == nil && (s.requests[0].call != nil || s.requests[1].call != nil) {
		for request := range s.requests {
			if len(s.requests[request].held) == 0 {
				continue
			}
			if s.slice.Request != request || len(s.trace.Slices) == 2 {
				s.switchTo(request)
			}
			s.admitHeld()
		}
		s.awaitEvent(ctx, nil)
	}
}
