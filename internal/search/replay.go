package search

import (
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// Replay is the Strategy for a saved plan: a small search around that plan. Each of the plan's neighbors gets one try. The plan
// itself gets the first try, every third try until all neighbors have had theirs, and all remaining tries.
type Replay struct {
	plan      faultplan.Plan
	neighbors []faultplan.Neighbor // the neighbors that are yet to be tried
	tries     int
	exact     int  // the number of tries that ran the plan itself
	answered  bool // the first try has ended
}

// NewReplay returns the Replay of a plan.
func NewReplay(p faultplan.Plan) *Replay { return &Replay{plan: p, neighbors: p.Neighbors()} }

// Next implements [Strategy].
func (r *Replay) Next() (trial.Spec, bool) {
	s := trial.Spec{Plan: r.plan, Replay: true, Try: r.exact, Brief: isBrief(r.tries == 0, r.plan.Seed)}
	if len(r.neighbors) > 0 && r.tries%3 != 0 {
		if !r.answered { // a neighbor must not get the credit for what the plan itself finds
			return trial.Spec{}, false
		}
		s.Plan, s.Change, s.Try = r.neighbors[0].Plan, r.neighbors[0].Change, r.tries
		r.neighbors = r.neighbors[1:]
	} else {
		r.exact++
	}
	r.tries++
	return s, true
}

// Observe implements [Strategy].
func (r *Replay) Observe(trial.Spec, Outcome) { r.answered = true }
