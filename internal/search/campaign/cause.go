package campaign

import (
	"context"
	"slices"

	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
)

// findCause finds the operations that have met in a simulated failure. In a search the faults are the cause, unless it needs a yield.
func (c *Campaign) findCause(ctx context.Context, f *Failure) {
	failure := f.Trial
	repeatsExactly := failure.IsSimulated() && failure.Simulation.Diverged == "" && failure.Repeat != nil
	needsYield := slices.Contains(f.Needs, vary.Yield) && failure.Plan.Vary[vary.Yield] > 0
	if !repeatsExactly || c.test.Shrink == 0 || !needsYield {
		return
	}
	ctx, stop := c.test.Interruptible(ctx)
	defer stop()
	find := func(r trial.Result) (trial.Failure, bool) {
		again := judge.Trial(r, failure.Repeat.Known)
		return again.Failure, again.Verdict == judge.Failed && again.Resembles(failure.Judgment)
	}
	f.Cause = c.backend.Simulator.Explain(ctx, *failure.Repeat, find, c.test.Verbose)
}
