package campaign

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/text/excerpt"
)

// findInevitable finds the moment after which a simulated failure was certain, and marks it in the artifacts. That takes dozens of
// trials, so it has the same budget as shrinking.
func (c *Campaign) findInevitable(ctx context.Context, f *Failure) {
	failure, budget := f.Trial, c.shrinkBudget(f)
	repeatsExactly := failure.IsSimulated() && failure.Simulation.Diverged == ""
	if !repeatsExactly || failure.Artifacts == "" || budget == 0 {
		return
	}
	ctx, stop := c.test.Interruptible(ctx)
	defer stop()
	if ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	c.test.Observe(Bisecting{budget})
	moment, err := c.backend.Simulator.Inevitable(ctx, failure.Result, failure.Judgment)
	var at time.Duration
	if err == nil {
		at, err = events.MarkInevitable(failure.Artifacts, moment)
	}
	switch {
	case err == nil:
		f.Inevitable = &at
	case ctx.Err() != nil:
		f.NotBisected = "there was no time: raise " + EnvShrink
	default:
		f.NotBisected = excerpt.FirstLine(err.Error())
	}
}
