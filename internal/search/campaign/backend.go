package campaign

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/cause"
)

// A Backend runs the trials of one test, on real processes or in a simulation.
type Backend struct {
	Run        trial.Runner
	Parallel   int         // how many trials may run at once
	Adaptive   bool        // begin with one, and add more while the machine keeps up
	Overloaded func() bool // see search.Searcher

	// Only a simulation has these.
	Simulator    Simulator
	Real         *Backend // runs the same test on real processes; nil if the test forbids that
	NoComparison string   // why failures are not tried on Real; "" if they are
}

// IsSimulated reports whether the backend's trials are simulated.
func (b Backend) IsSimulated() bool { return b.Simulator != nil }

// A Simulator is what a simulation can do besides running trials. Package sim has the real one.
type Simulator interface {
	// Sites returns the names of the sites at which a plan's trials can be preempted, those nearest to the plan's own first.
	Sites(context.Context, faultplan.Plan) []string
	// Explain shrinks a failed trial to single yields, and records it: see sim.Simulator.Explain.
	Explain(_ context.Context, _ trial.Spec, find func(trial.Result) (trial.Failure, bool), saves bool) *cause.Cause
	// Inevitable returns the moment from which a trial fails in the same way, whatever happens next.
	Inevitable(context.Context, trial.Result, judge.Judgment) (time.Time, error)
}
