package campaign

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/shrink"
)

// This file decides when a failure is shrunk, and for how long.

// shrinkBudget returns the time allowed for shrinking a failure, or 0 if the failure should only be measured.
func (c *Campaign) shrinkBudget(f *Failure) time.Duration {
	if c.test.Shrink != DefaultShrink {
		return c.test.Shrink
	}
	if c.test.For == 0 { // go test may show nothing until the test has ended
		return 0
	}
	return shrink.Budget(f.Trial.Result)
}

// stageOf returns a stage on the kind of processes that have had a failure.
func (c *Campaign) stageOf(f *Failure) search.Stage {
	if f.Trial.IsSimulated() {
		return search.Stage{Searcher: c.searcher, Known: f.known}
	}
	return search.Stage{Searcher: c.real, Known: f.known}
}

// reporter returns a function that sends the event Shrinking, for a stage that begins now.
func (c *Campaign) reporter(stage search.Stage, f *Failure) func(best shrink.Result) {
	began, before := time.Now(), stage.Started()
	return func(best shrink.Result) {
		c.test.Observe(Shrinking{Failure: f, Best: best, Trials: stage.Started() - before, Elapsed: time.Since(began)})
	}
}

// shrinkFurther continues to shrink a saved plan that has reproduced its failure. A search does this only if the file has
// not been edited; any run does it if the user has set a budget.
func (c *Campaign) shrinkFurther(ctx context.Context, f *Failure) {
	p := f.Saved
	if p.Identity.Detail == "" {
		f.Trial.Failure.Identity = f.Trial.Failure.Broad()
	}
	f.Unshrunk = p.Unshrunk || p.Repeats == "" // in version 2 files, a missing Repeats is the only sign
	var shouldShrink bool
	switch {
	case c.test.Shrink > 0:
		shouldShrink = f.Unshrunk || !shrink.IsMinimal(p.Plan)
	case c.test.Shrink == DefaultShrink && c.test.For > 0:
		shouldShrink = p.Unshrunk && !p.Edited()
	}
	if shouldShrink {
		c.shrink(ctx, f)
	}
}

// shrink shrinks a failure's plan, or only measures how often it repeats if there is no budget for shrinking.
// It saves every improvement, so that shrinking can resume even if the run is killed.
func (c *Campaign) shrink(ctx context.Context, f *Failure) {
	ctx, stop := c.test.Interruptible(ctx)
	defer stop()
	stage := c.stageOf(f)
	report := c.reporter(stage, f)
	progress := func(best shrink.Result) {
		if best.Plan.Key() != f.Plan.Key() {
			c.save(f, best)
		}
		report(best)
	}
	budget := c.shrinkBudget(f)
	if budget == 0 {
		c.adopt(f, shrink.Measure(ctx, stage, f.Trial, progress))
		return
	}
	c.test.Observe(ShrinkBegun{f, budget})
	c.adopt(f, shrink.Run(ctx, stage, f.Trial, budget, progress))
	c.confirm(ctx, f)
}

// adopt makes the result of shrinking the failure's plan.
func (c *Campaign) adopt(f *Failure, best shrink.Result) {
	original := f.Trial
	f.ShrunkFrom = len(original.Plan.Steps)
	f.Other = best.Other
	f.Unshrunk, f.IsOutOfTime = !best.Finished, best.IsOutOfTime
	if best.Recorded != nil {
		f.Trial = *best.Recorded
		if id := original.Failure.Identity; f.Trial.Failure.Reports(id) { // keep the identity, even if the shrunk run lists another anomaly first
			f.Trial.Failure.Identity = id
		}
		if original.Artifacts != f.First {
			original.Discard()
		}
	}
	if best.Broad {
		f.note("the failure differs between runs (%s), so %s", original.Failure.Detail, breadth(original.Failure.Identity))
	}
	if learnedNothing := best.Runs == 0 && best.Plan.Key() == f.Plan.Key(); learnedNothing { // keep an earlier measurement
		f.Repeats.NoTime = true
		return
	}
	c.save(f, best)
}
