package campaign

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
)

// This file has what differs for an ordinary test, whose trials are only seeds.

// ordinarySeeds is a Strategy that keeps what a Result has of the seeds that have not failed.
type ordinarySeeds struct {
	search.Strategy
	passes []search.Outcome
	shown  *search.Outcome
}

// Observe implements search.Strategy. It tells the inner strategy nothing, so that no seed depends on another's outcome.
func (s *ordinarySeeds) Observe(_ trial.Spec, o search.Outcome) {
	if o.Verdict != judge.Passed && o.Verdict != judge.Skipped {
		return
	}
	if len(s.passes) < search.PlainTrials {
		s.passes = append(s.passes, o)
	}
	if s.shown == nil || (s.shown.Verdict == judge.Skipped && o.Verdict == judge.Passed) {
		s.shown = &o
	} else {
		o.Discard()
	}
}

// explainSeed finds out whether the model may be to blame for a failure, and otherwise which variations it needs.
func (c *Campaign) explainSeed(ctx context.Context, f *Failure) {
	for _, kind := range f.Trial.Simulation.Unused {
		f.Plan = f.Plan.Without(kind)
	}
	f.Trial.Plan = f.Plan
	if f.Trial.Repeat != nil && f.Trial.Repeat.Shrunk != nil {
		f.Needs = slices.Collect(maps.Keys(f.Plan.Vary))
		return
	}
	if f.Trial.IsCostlyHang() {
		return
	}
	if calm, always := c.suspectModel(ctx, f); always {
		calm.Discard()
		f.Plan = calm.Plan
		return
	}
	if f.Plan.Vary == nil || c.test.Shrink == 0 {
		return
	}
	stage := c.stageOf(f)
	best := shrink.Variations(ctx, stage, f.Trial, c.shrinkBudget(f), time.Now, c.reporter(stage, f))
	f.Plan, f.Needs, f.Yielded = best.Plan, best.Needs, best.Yielded
	f.NeedsPause = len(f.Plan.Vary) == 1 && f.Plan.Vary[vary.Yield] > 0 && passesWithoutPauses(ctx, stage, f)
}

// The number of tries without pauses, and the time for them.
const (
	pauselessTries = 10
	pauselessTime  = 3 * time.Second
)

// passesWithoutPauses reports whether a failure goes away if its goroutines yield often, but for no time. Then it is not enough that
// they run in another order.
func passesWithoutPauses(ctx context.Context, stage search.Stage, f *Failure) bool {
	ctx, cancel := context.WithTimeout(ctx, pauselessTime)
	defer cancel()
	often := f.Plan
	often.Vary = f.Plan.Vary.With(vary.Yield, 2)
	started, passes := 0, 0
	stage.Each(ctx, false, func() (trial.Spec, bool) {
		spec := trial.Spec{Plan: often, Replay: true, Try: started, Without: []vary.Kind{vary.Pause}, Discard: true}
		if started == 0 {
			spec.Plan = f.Plan // which has failed with this very schedule
		}
		started++
		return spec, started <= pauselessTries
	}, func(_ trial.Spec, o search.Outcome) bool {
		if o.Verdict == judge.Passed {
			passes++
		}
		return o.Verdict == judge.Passed
	})
	return passes == pauselessTries
}
