package campaign

import (
	"slices"
	"testing"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

func TestEachFindingKeepsItsFirstSeed(t *testing.T) {
	leak := facts.Stuck{Kind: facts.Leaked, Node: "node-1", Place: "a.go:1", Count: 1}
	elsewhere := facts.Stuck{Kind: facts.Leaked, Node: "node-2", Place: "a.go:1", Count: 3}
	deadlock := facts.Stuck{Kind: facts.Deadlocked, Place: "a.go:2", Count: 1}
	s := stuckSeeds{Strategy: search.NewRandom(1)}
	observe := func(seed uint64, v judge.Verdict, found ...facts.Stuck) {
		var o search.Outcome
		o.Plan.Seed, o.Verdict, o.Simulation.Stuck = seed, v, found
		s.Observe(trial.Spec{}, o)
	}
	observe(1, judge.Passed)
	observe(2, judge.Passed, leak)
	observe(3, judge.Failed, deadlock)
	observe(4, judge.Passed, deadlock, elsewhere)
	if want := []Stuck{{leak, 2}, {deadlock, 4}}; !slices.Equal(s.all, want) {
		t.Errorf("got %+v, want %+v", s.all, want)
	}
}
