package order

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/sweep/exchange"
)

// A Trace is the course of one run.
type Trace struct {
	Order  Order
	Slices []*Slice

	returned [2]time.Time
}

// A Slice is a time during which one request runs.
type Slice struct {
	Request      int
	Began, Ended time.Time
	Steps        []*Step // up to exchange.MaxExchanges
	Preempted    *Step   // the step that was held instead of following those; nil if the request has finished, or waits
	Wait         *Wait   // nil unless the request has stopped making progress

	counts map[uint32]int // of the commands
	alone  bool           // the other request had finished
}

// A Step is an exchange of one of the requests.
type Step struct {
	*exchange.Exchange
	Passed time.Time // when it was let through
	// Repeats counts how often the slice has had the command beyond what is usual, as when a lock is polled.
	Repeats int

	point    Point
	request  int
	exempt   bool          // see Config.Exempt
	answered time.Time     // zero until the reply begins
	release  chan struct{} // closed to let it through
}

// A Wait is the guess that a request is waiting for a lock of the other.
type Wait struct {
	Conflict Conflict
	// Unaided is the length of the wait if it has ended long after the last step of the other request, and otherwise 0. There may
	// then have been no lock, and the run may not have had the intended order.
	Unaided time.Duration
}

// Waits returns those of all slices.
func (t *Trace) Waits() (waits []Wait) {
	for _, s := range t.Slices {
		if s.Wait != nil {
			waits = append(waits, *s.Wait)
		}
	}
	return waits
}

// A Conflict describes how far both requests had got when one waited for the other.
type Conflict struct {
	waiter    int
	positions [2]position
}

// A position is the number of a request's steps without their repeats, and the command of the last.
type position struct {
	steps   int
	command uint32
}

// Followed reports whether the run has had all preemptions of its order, each after some progress.
func (t *Trace) Followed() bool {
	count := 0
	for _, s := range t.Slices {
		if s.Preempted != nil && s.Steps != nil {
			count++
		}
	}
	return count == len(t.Order.Preemptions)
}

// LongestHold returns the longest time for which a preempted request was held.
func (t *Trace) LongestHold() (longest time.Duration) {
	for _, s := range t.Slices {
		if s.Preempted != nil {
			longest = max(longest, s.Preempted.Passed.Sub(s.Ended))
		}
	}
	return longest
}

// A Candidate is an order that is worth a run.
type Candidate struct {
	Order
	At *exchange.Exchange // what its last preemption holds, as seen in an earlier run
	// Optional says that the order is not owed, because the exchange or all before it may not recur, like a new connection's login.
	Optional bool
	// Ambiguous says that a run may hold a similar exchange instead, so the order is worth several.
	Ambiguous bool
}

// maxRepeats is how many repeats of a command are preempted.
const maxRepeats = 3

// Successors returns the orders that go like the trace, and have one more preemption after its last.
func (p *Profile) Successors(t *Trace) (next []Candidate) {
	earlier := t.Order.Preemptions
	if len(earlier) == MaxPreemptions {
		return nil
	}
	from := 0
	if len(earlier) > 0 {
		from = earlier[len(earlier)-1].Slice + 1
	}
	for _, s := range t.Slices[from:] {
		if !s.alone {
			next = append(next, p.preempt(t.Order, s)...)
		}
	}
	return next
}

// preempt returns an order with each further preemption that a slice allows.
func (p *Profile) preempt(o Order, s *Slice) (next []Candidate) {
	habit := p.habits[s.Request]
	recurs := func(step *Step) bool { return step.Repeats == 0 && (step.HasID() || habit.has(step)) }
	isCertain := func(step *Step) bool { return recurs(step) && !p.background.mayInclude(step.Exchange) }
	for i, step := range s.Steps {
		switch {
		case step.exempt:
			continue
		case step.Repeats > maxRepeats, step.Repeats > 0 && s.Wait != nil: // a poll
			continue
		case i == 0 && !habit.parallel: // nothing of the request would get through
			continue
		case i > 0 && s.Steps[i-1].Prepares() && habit.has(s.Steps[i-1]): // one preemption is enough for the two steps
			continue
		}
		hasTwin := habit.parallel && habit.usual[step.point.Command] > 1
		next = append(next, Candidate{
			Order:     Order{Leader: o.Leader, Preemptions: append(slices.Clip(o.Preemptions), step.point)},
			At:        step.Exchange,
			Optional:  !recurs(step) || !slices.ContainsFunc(s.Steps[:i], isCertain),
			Ambiguous: hasTwin || p.background.mayInclude(step.Exchange),
		})
	}
	return next
}
