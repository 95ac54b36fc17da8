package campaign

import (
	"slices"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

// Stuck is a finding of a search that has not failed it: goroutines that a trial has left stuck for good.
type Stuck struct {
	facts.Stuck
	Seed uint64 // of the first trial that has had it
}

// stuckSeeds is a Strategy that keeps the distinct findings of the trials that pass.
type stuckSeeds struct {
	search.Strategy
	all []Stuck
}

// Observe implements search.Strategy.
func (s *stuckSeeds) Observe(spec trial.Spec, o search.Outcome) {
	for _, found := range o.Simulation.Stuck {
		isNew := !slices.ContainsFunc(s.all, func(old Stuck) bool { return old.Resembles(found) })
		if isNew && o.Verdict == judge.Passed {
			s.all = append(s.all, Stuck{found, o.Plan.Seed})
		}
	}
	s.Strategy.Observe(spec, o)
}
