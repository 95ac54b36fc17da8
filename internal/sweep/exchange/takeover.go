package exchange

import (
	"slices"

	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// This file finds the broken runs that may have passed only because another worker has done the job. That is no bug of a service
// with several workers, so it is a gap.

// takeovers has the first run of each kind; nil if there is none.
type takeovers struct {
	relieved   *run // see wasRelieved
	unfinished *run // see isUnfinished
}

// noteTakeover examines a broken run that has passed.
func (s *sweep) noteTakeover(r *run) {
	if s.takeovers.relieved == nil && r.wasRelieved() {
		s.takeovers.relieved = r
	}
	if s.takeovers.unfinished == nil && r.isUnfinished() {
		s.takeovers.unfinished = r
	}
}

// wasRelieved reports whether the worker that r has hit has left its job to that of another member. The run then does not show
// that the job would be done without the other. In a run with one call, only workers make the same exchange on two members.
func (r *run) wasRelieved() bool {
	s, victim := r.s, r.caught.Link.From
	if victim < 0 || len(r.calls) > 1 || !r.turn.Pushed && !r.turn.MayHaveID() {
		return false
	}
	// A message that all members get, such as one that empties a cache, is not a job.
	isOfWorker := func(e *tap.Exchange) bool { return e.IsWork() && e.MayHaveID() && e.Link.From != s.first() }
	if !slices.ContainsFunc(slices.Concat(r.recording.Exchanges, s.latest.Exchanges), isOfWorker) {
		return false
	}
	performers := r.performers(r.turn, func(e *tap.Exchange) bool {
		return e == r.caught || e.Link.From == victim && e.At.Before(r.caught.At)
	})
	return performers != nil && !slices.Contains(performers, victim)
}

// isUnfinished reports whether the one call of r has succeeded, and the last write that usually follows it had not been made when
// the check began.
func (r *run) isUnfinished() bool {
	for _, t := range slices.Backward(r.s.script.Turns) {
		if t.Regular && t.Trails > 0 && t.IsWork() && t.MayChangeData() && t.MayHaveID() {
			isLost := func(e *tap.Exchange) bool { return e == r.caught && !r.way.LosesReply() }
			return len(r.calls) == 1 && r.succeeded() && r.performers(t, isLost) == nil
		}
	}
	return false
}

// performers returns the members that have made a turn's exchange in r, apart from the exchanges to skip, and those that a server
// has not accepted.
func (r *run) performers(t *tap.Turn, skip func(*tap.Exchange) bool) []int {
	rest := slices.DeleteFunc(slices.Clone(r.recording.Exchanges), func(e *tap.Exchange) bool { return e.Refused || skip(e) })
	return r.s.script.Performers(t, &tap.Recording{Exchanges: rest})
}
