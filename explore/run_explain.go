package explore

import (
	"cmp"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/session"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/text/excerpt"
)

// This file uses the exact repeats of a simulation to explain a failure.

// markInevitable finds the moment after which a failure was certain, and marks it in the artifacts. That takes dozens of trials, so
// it has the same budget as shrinking.
func (e *exploration) markInevitable(ctx context.Context, t testing.TB, f *discovery) {
	failure, budget := f.failure, e.settings.shrinkBudget(f.failure.Result)
	repeatable := failure.Repeat != nil && failure.Simulation.Diverged == ""
	if !repeatable || failure.Artifacts == "" {
		return
	}
	if budget == 0 || ctx.Err() != nil || interrupted.Load() {
		return
	}
	ctx, stop := untilInterrupt(ctx)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	e.live(t)("looking for the moment at which the failure became inevitable, for at most %v", budget)
	moment, err := e.simulator.Inevitable(ctx, failure.Result, failure.Judgment)
	var at time.Duration
	if err == nil {
		at, err = events.MarkInevitable(failure.Artifacts, moment)
	}
	switch {
	case err == nil:
		f.inevitable = fmt.Sprintf("inevitable after %v on the report's timeline: from there, all %d continuations with other schedules and no new faults fail", at.Round(time.Millisecond), sim.Continuations)
	case ctx.Err() != nil:
		f.note("there was no time to find out when the failure became inevitable: raise %s", envShrink)
	default:
		f.note("cannot tell when the failure became inevitable: %s", excerpt.FirstLine(err.Error()))
	}
}

// debug opens a simulated trial in Delve, if DIST_DEBUG asks for that: the one that has ended a series, or else its first.
func (e *exploration) debug(ctx context.Context, t testing.TB, r *search.Tally) {
	t.Helper()
	if o := cmp.Or(r.End, &r.Earliest); e.settings.debug && o.Repeat != nil {
		if err := e.simulator.Debug(ctx, o.Result, session.Tell); err != nil {
			t.Errorf("explore: %s: %v", session.EnvDebug, err)
		}
	}
}
