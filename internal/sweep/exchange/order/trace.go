package order

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// A Trace is the course of one run.
type Trace struct {
	Order  Order
	Slices []*Slice
	// Together has the two steps that were released at once, by request, or nils. They follow the first two slices, and are
	// part of none.
	Together [2]*Step

	returned [2]time.Time
}

// A Slice is a time during which one request runs.
type Slice struct {
	Request      int
	Began, Ended time.Time
	Steps        []*Step // up to tap.MaxExchanges
	Preempted    *Step   // the step that was held instead of following those; nil if the request has finished, or waits
	Wait         *Wait   // nil unless the request has stopped making progress

	counts map[uint32]int // of the commands
	alone  bool           // the other request had finished

	forms       map[uint32]int // counts them
	place       tap.Place      // of Preempted
	substitutes bool           // Preempted was found by its place
}

// A Step is an exchange of one of the requests.
type Step struct {
	*tap.Exchange
	Passed time.Time // when it was let through
	// Repeats counts how often the slice has had the command beyond what is usual, as when a lock is polled.
	Repeats int

	point    Point
	request  int
	after    position      // of the request, before the step
	exempt   bool          // see Config.Exempt
	answered time.Time     // zero until the reply begins
	release  chan struct{} // closed to let it through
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

// WaitInMemory returns a slice whose request has waited for the other without the help of a server; nil if there is none. A
// server helps by withholding a reply, by answering polls, or by sending a notification, which is in the recording.
func (t *Trace) WaitInMemory(r *tap.Recording) *Slice {
	if slices.ContainsFunc(r.Exchanges, func(e *tap.Exchange) bool { return e.Pushed }) {
		return nil
	}
	for _, s := range t.Slices {
		if w := s.Wait; w != nil && w.silent && !w.ended.IsZero() && w.Unaided == 0 {
			return s
		}
	}
	return nil
}

// Followed reports whether the run has had all preemptions of its order, each after the progress that was meant.
func (t *Trace) Followed() bool {
	switch {
	case t.Order.Together:
		return t.Together[0] != nil
	case t.Order.holdsAtOnce():
		return t.Slices[0].Preempted != nil
	}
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
	At *tap.Exchange // what its last preemption holds, as seen in an earlier run
	// Optional says that the order is not owed, because the exchange or all before it may not recur, like a new connection's login.
	Optional bool
	// Ambiguous says that a run may hold a similar exchange instead, so the order is worth several.
	Ambiguous bool

	resumes *sighting // what its last preemption leads to, if the other request goes on waiting; nil if that was not waiting
}

// maxRepeats is how many repeats of a command are preempted.
const maxRepeats = 3

// Successors returns the orders that go like the trace, and have one more preemption after its last.
func (p *Profile) Successors(t *Trace) (next []Candidate) {
	earlier := t.Order.Preemptions
	if len(earlier) == MaxPreemptions || t.Order.holdsAtOnce() { // those of the latter belong to the other leader
		return nil
	}
	from := 0
	if len(earlier) > 0 {
		from = earlier[len(earlier)-1].Slice + 1
	}
	var waiting *Wait
	for _, s := range t.Slices[from:] {
		if !s.alone {
			next = append(next, p.preempt(t.Order, s, waiting)...)
		}
		waiting = s.Wait
	}
	return next
}

// preempt returns an order with each further preemption that a slice allows. waiting is the wait that has led to it, if any.
func (p *Profile) preempt(o Order, s *Slice, waiting *Wait) (next []Candidate) {
	behavior := p.behaviors[s.Request]
	isCertain := func(step *Step) bool {
		return p.recurs(step) && !p.background.mayInclude(step.Exchange) && !step.OfOther()
	}
	for i, step := range s.Steps {
		c := Candidate{
			Order:     Order{Leader: o.Leader, Preemptions: append(slices.Clip(o.Preemptions), step.point)},
			At:        step.Exchange,
			Optional:  !p.recurs(step) || step.OfOther() || !slices.ContainsFunc(s.Steps[:i], isCertain),
			Ambiguous: behavior.parallel && behavior.usual[step.point.Command] > 1 || p.background.mayInclude(step.Exchange),
		}
		switch {
		case step.exempt:
			continue
		case step.Repeats > maxRepeats, step.Repeats > 0 && s.Wait != nil: // a poll
			continue
		case i > 0 && s.Steps[i-1].IsExecutedBy(step.Exchange) && behavior.has(s.Steps[i-1]): // one preemption is enough for the two steps
			continue
		case i > 0, behavior.parallel:
		case step.point.Slice > 0: // nothing would have happened since the last switch
			continue
		default: // the servers see a serial order, but the request may have taken a connection, or read the clock
			c.Preemptions, c.Ambiguous = []Point{{}}, false
		}
		if waiting != nil {
			c.resumes = waiting.after(step)
		}
		next = append(next, c)
	}
	return next
}

// recurs reports whether a step may be expected in the next run that takes the same path.
func (p *Profile) recurs(s *Step) bool {
	return s.Repeats == 0 && (s.HasID() || p.behaviors[s.request].has(s))
}
