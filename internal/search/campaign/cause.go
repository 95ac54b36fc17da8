package campaign

import (
	"context"
	"slices"

	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
)

// DependsOn reports whether shrinking has had to keep a variation of the failure's plan, now or before that was saved.
func (f *Failure) DependsOn(kind vary.Kind) bool {
	return slices.Contains(f.Needs, kind) || f.From != nil && f.Plan.Vary[kind] > 0
}

// findCause finds the operations that have met in a simulated failure. In a search the faults are the cause, unless it needs a yield.
func (c *Campaign) findCause(ctx context.Context, f *Failure) {
	failure := f.Trial
	repeatsExactly := failure.IsSimulated() && failure.Simulation.Diverged == "" && failure.Repeat != nil
	needsYield := f.DependsOn(vary.Yield) && failure.Plan.Vary[vary.Yield] > 0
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
