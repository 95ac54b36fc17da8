package search

import (
	"cmp"
	"maps"
	"slices"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

// Replay is the Strategy for a saved plan: a small search around that plan. Each of the plan's neighbors gets one try. The plan
// itself gets the first try, every third try until all neighbors have had theirs, and all remaining tries.
type Replay struct {
	// FirstAlone holds the other tries back until the first has ended, so that an exact repeat is the failure that is reported.
	FirstAlone bool

	// Strayed reports that the first try has had another fingerprint than the one that was saved with the plan.
	Strayed bool

	fingerprints map[try]string
	plan         faultplan.Plan
	neighbors    []faultplan.Neighbor // the neighbors that are yet to be tried
	tries        int
	exact        int  // the number of tries that ran the plan itself
	answered     bool // the first try has ended
}

// A try identifies a trial of a Replay.
type try struct {
	number int
	change string
}

// NewReplay returns the Replay of a plan. sites are for faultplan.Plan.Neighbors.
func NewReplay(p faultplan.Plan, sites ...string) *Replay {
	return &Replay{plan: p, neighbors: p.Neighbors(sites...), fingerprints: make(map[try]string)}
}

// Needs returns how many tries a new Replay takes to get through the neighbors.
func (r *Replay) Needs() int { return (3*len(r.neighbors) + 1) / 2 }

// Next implements [Strategy].
func (r *Replay) Next() (trial.Spec, bool) {
	if r.FirstAlone && r.tries > 0 && !r.answered {
		return trial.Spec{}, false
	}
	s := trial.Spec{Plan: r.plan, Replay: true, Try: r.exact, Brief: isBrief(r.tries == 0, r.plan.Seed)}
	if len(r.neighbors) > 0 && r.tries%3 != 0 {
		if !r.answered { // a neighbor must not get the credit for what the plan itself finds
			return trial.Spec{}, false
		}
		s.Plan = r.neighbors[0].Plan
		s.Change = r.neighbors[0].Change
		s.Try = r.tries
		r.neighbors = r.neighbors[1:]
	} else {
		r.exact++
	}
	r.tries++
	return s, true
}

// Observe implements [Strategy].
func (r *Replay) Observe(s trial.Spec, o Outcome) {
	if isComparable := o.IsSimulated() && r.plan.Fingerprint != ""; isComparable && !r.answered {
		r.Strayed = o.Simulation.Fingerprint != r.plan.Fingerprint
	}
	r.answered = true
	if o.IsSimulated() && o.Verdict != judge.Failed {
		r.fingerprints[try{s.Try, s.Change}] = o.Simulation.Fingerprint
	}
}

// Fingerprints returns those of the simulated tries that have not failed, in an order that does not depend on their timing.
func (r *Replay) Fingerprints() (all []string) {
	for _, t := range slices.SortedFunc(maps.Keys(r.fingerprints), func(a, b try) int {
		return cmp.Or(cmp.Compare(a.change, b.change), cmp.Compare(a.number, b.number))
	}) {
		all = append(all, r.fingerprints[t])
	}
	return all
}
