package campaign

import (
	"context"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
)

// findCause finds the operations that have met in a simulated failure. In a search the faults are the cause, unless it needs a yield.
func (c *Campaign) findCause(ctx context.Context, f *Failure) {
	failure := f.Trial
	repeatsExactly := failure.IsSimulated() && failure.Simulation.Diverged == "" && failure.Repeat != nil
	needsYield := f.Plan.Vary[vary.Yield] > 0 && failure.Plan.Vary[vary.Yield] > 0
	if !repeatsExactly || c.test.Shrink == 0 || !c.test.Ordinary && !needsYield {
		return
	}
	ctx, stop := c.test.Interruptible(ctx)
	defer stop()
	spec := *failure.Repeat
	if c.test.Ordinary { // its shrunk plan has had the failure with this very schedule
		spec.Plan = f.Plan
	}
	f.Cause = c.backend.Simulator.Explain(ctx, spec, failure.Judgment, c.test.Verbose)
	if c.test.Ordinary && f.Cause != nil && spec.Shrunk == nil && f.Plan.Vary != nil && !failure.IsCostlyHang() {
		c.showShrunk(ctx, f)
	}
}

// showShrunk makes the trial of an ordinary test's cause that of its failure, so that the log and the report fit the table.
func (c *Campaign) showShrunk(ctx context.Context, f *Failure) {
	spec := *f.Trial.Repeat
	spec.Shrunk = vary.NewShrunk(f.Plan.Schedule, f.Plan.Vary, f.Cause.Yields)
	isDue := spec.Shrunk != nil
	c.stageOf(f).Each(ctx, false, func() (_ trial.Spec, ok bool) {
		ok, isDue = isDue, false
		return spec, ok
	}, func(_ trial.Spec, o search.Outcome) bool {
		if repeats(o, f.Trial) && o.Simulation.Diverged == "" {
			o, f.Trial, f.First = f.Trial, o, o.Artifacts
		}
		o.Discard()
		return false
	})
}
