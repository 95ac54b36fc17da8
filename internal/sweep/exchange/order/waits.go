package order

import (
	"slices"
	"time"
)

// This file remembers the waits that runs have shown, so that one lock is confirmed once, and waited for only where that could
// lead to a new order.

// A Wait is the guess that a request is waiting for a lock of the other.
type Wait struct {
	// Unaided is the length of the wait if it has ended long after the last step of the other request, and otherwise 0. There may
	// then have been no lock, and the run may not have had the intended order.
	Unaided time.Duration

	standoff
	silent  bool      // the request had all its replies, and had not repeated itself
	sent    uint32    // a hash of the request's steps after its first, which alone cannot depend on a reply
	ended   time.Time // when the request showed a sign of life; zero if it only polled
	release position  // of the other request, at that time; see Scheduler.endSlice for a request that only polled
}

// A standoff is how far both requests had got when one waited for the other.
type standoff struct {
	waiter       int
	at, holderAt position
}

// A position is the number of a request's steps without their repeats, and the command of the last.
type position struct {
	steps   int
	command uint32
}

// A lock is what waits have in common if the same step of the holder ends them. A slow query would end at any time.
type lock struct {
	waiter      int
	at, release position
}

func (w Wait) lock() lock { return lock{w.waiter, w.at, w.release} }

// Locks are what a sweep has learned about the waits of its requests. The zero Locks know none.
type Locks struct {
	// MayExpire says that a wait which was confirmed early in its holder's request need not last later on.
	MayExpire bool

	confirmed map[lock][]int    // the holder's steps with which each wait was confirmed
	standoffs map[standoff]bool // of those waits
	seen      map[sighting]bool
}

// A sighting is a standoff that a run has had.
type sighting struct {
	standoff
	sent uint32 // see Wait; 0 stands for any
}

// Confirm records that a wait was for a lock.
func (l *Locks) Confirm(w Wait) {
	if l.confirmed == nil {
		l.confirmed, l.standoffs = make(map[lock][]int), make(map[standoff]bool)
	}
	l.standoffs[w.standoff] = true
	l.confirmed[w.lock()] = append(l.confirmed[w.lock()], w.holderAt.steps)
}

// Explain reports whether a wait is for a confirmed lock, which its holder had taken by then. A confirmed standoff may end in any
// way: in a deadlock, that depends on the victim.
func (l *Locks) Explain(w Wait) bool {
	confirmed := l.confirmed[w.lock()]
	isImplied := !l.MayExpire && confirmed != nil && slices.Min(confirmed) <= w.holderAt.steps
	return isImplied || l.standoffs[w.standoff]
}

// An Assumption is a wait that is explained, although its holder was further on than in any confirmed one.
type Assumption struct {
	Wait
	Order Order // that has led to it
}

// Assumptions returns, for each lock in some traces, the assumption with the most steps of the holder.
func (l *Locks) Assumptions(traces []*Trace) (latest []Assumption) {
	for _, t := range traces {
		for _, w := range t.Waits() {
			if l.standoffs[w.standoff] || !l.Explain(w) || w.holderAt.steps <= slices.Max(l.confirmed[w.lock()]) {
				continue
			}
			i := slices.IndexFunc(latest, func(a Assumption) bool { return a.lock() == w.lock() })
			if i < 0 {
				latest = append(latest, Assumption{w, t.Order})
			} else if w.holderAt.steps > latest[i].holderAt.steps {
				latest[i] = Assumption{w, t.Order}
			}
		}
	}
	return latest
}

// HoldsIn reports whether another run of the order has had the wait too. It ignores the numbers of steps, to which the login of a
// new connection adds.
func (a Assumption) HoldsIn(t *Trace) bool {
	return slices.ContainsFunc(t.Waits(), func(w Wait) bool {
		return w.waiter == a.waiter && w.at.command == a.at.command && w.holderAt.command == a.holderAt.command
	})
}

// Note records the waits of a run that has passed, all of which are explained.
func (l *Locks) Note(t *Trace) {
	if l.seen == nil {
		l.seen = make(map[sighting]bool)
	}
	for _, w := range t.Waits() {
		l.seen[sighting{standoff: w.standoff}] = true
		l.seen[sighting{w.standoff, w.sent}] = true
	}
}

// Prevent reports whether an order would only switch to a request that is known to go on waiting. The servers would then see the
// same as in the run from which the order was derived.
func (l *Locks) Prevent(c Candidate) bool { return c.resumes != nil && l.seen[*c.resumes] }

// after returns what another run has to have had, to show that the wait outlasts a preemption of the holder at a step; nil if the
// wait has ended before.
func (w *Wait) after(step *Step) *sighting {
	next := standoff{w.waiter, w.at, step.after}
	switch {
	case w.ended.IsZero():
		// Polls are held, so this run does not show when the lock became free. In the other one, the waiter has begun later, and
		// may have read of another lock to ask for.
		return &sighting{next, w.sent}
	case w.ended.After(step.Passed):
		return &sighting{standoff: next}
	}
	return nil
}
