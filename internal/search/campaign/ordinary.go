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
}
