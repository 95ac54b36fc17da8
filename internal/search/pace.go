package search

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/search/judge"
)

// This file decides how many trials run at once.

// learn adapts the search's parallelism to a trial that has ended.
func (s *Searcher) learn(f *flight, o Outcome) {
	s.served = s.served || o.Served || o.Verdict == judge.Passed
	s.ended, s.starved = true, s.starved || o.Excuse == excuse.Starved
	if o.Excuse == excuse.Starved && f.parallel <= s.Parallel {
		s.Parallel = max(s.Parallel/2, 1)
	}
	if o.Verdict == judge.Passed {
		s.adapt(f)
		if s.usual == 0 {
			s.usual = o.Took
		}
		s.usual += (o.Took - s.usual) / 8
	}
}

// spares reports whether new trials have to wait for a trial that is taking unusually long on an overloaded machine. If that
// trial is deadlocked, the load of new trials would excuse its timeout.
func (s *Searcher) spares(flights []*flight) bool {
	const timeout = 10 * time.Second
	return slices.ContainsFunc(flights, func(f *flight) bool {
		if !f.spared && time.Since(f.began) > max(3*s.usual, timeout) {
			f.spared = s.Overloaded != nil && s.Overloaded()
		}
		return f.spared
	})
}

// A trial whose system starts serving within lightStart does not burden the machine, however busy the machine is. A trial that
// takes more than heavyStart on an overloaded machine does.
const (
	lightStart = 3 * time.Second
	heavyStart = 15 * time.Second
)

// adapt changes the number of concurrent trials, after a trial's system has started serving or the trial has ended. The number
// grows by one each time, as in TCP's slow start: a dozen JVMs that start together only starve each other.
func (s *Searcher) adapt(f *flight) {
	if s.Most == 0 || f.adapted {
		return
	}
	f.adapted = true
	took, overloaded := time.Since(f.began), s.Overloaded != nil && s.Overloaded()
	switch {
	case s.started == 1, !overloaded, took < lightStart && !s.starved: // the first trial has also built the programs
		s.Parallel = min(s.Parallel+1, s.Most)
	case took > heavyStart:
		s.Parallel = max(s.Parallel-1, 1)
	}
}
