package shrink

import (
	"context"
	"slices"
	"time"

	"github.com/distkit/dist/internal/search"
)

const (
	// fewRuns is the number of runs that shows whether a failure always repeats.
	fewRuns = 3
	// measureTime is the budget of Measure. It covers three rounds of a liveness timeout.
	measureTime = 2 * time.Minute
	// variationTime is the part of it for the variations of a simulated trial.
	variationTime = 20 * time.Second
)

// Measure replaces Run in a plain go test, which has time for only a few trials. It finds out whether the failure needs any
// fault, and whether it always repeats. Most such failures come from a broken edit, and their plans should cost next to nothing.
func Measure(ctx context.Context, s search.Stage, failure search.Outcome, progress func(best Result)) Result {
	k := newShrinker(s, failure, progress)
	ctx, cancel := context.WithTimeout(ctx, measureTime)
	defer cancel()
	deadline, _ := ctx.Deadline()
	runUpTo := func(c *candidate, runs int) {
		k.try(ctx, round{until: deadline.Add(-failure.Took), alone: failure.TimedOut, record: c != k.original, next: func() *candidate {
			if c.runs+c.running < runs {
				return c
			}
			return nil
		}})
	}

	faultless := failure.Plan
	faultless.Steps = nil
	bare := k.candidate(faultless)
	runUpTo(bare, 1)
	c := k.leader()
	runUpTo(c, 1+fewRuns)
	k.settleDetail(c)
	if bare.failures > 0 { // settleDetail may have just made its run count as a failure
		runUpTo(bare, 1+fewRuns)
	}
	if bare.failures < bare.runs {
		runUpTo(k.original, 1+fewRuns)
	}

	if k.leader().plan.Vary != nil {
		k.measureVariations(ctx, variationTime)
	}

	c = k.leader()
	k.discardLosers(c)
	k.recordWitness(ctx, c)
	return k.result(c, len(c.plan.Steps) == 0 && c.failures > fewRuns)
}

// Variations only finds out which variations a simulated failure without steps needs. now is the clock on which the budget
// runs out.
func Variations(ctx context.Context, s search.Stage, failure search.Outcome, budget time.Duration, now func() time.Time) Result {
	k := newShrinker(s, failure, func(Result) {})
	k.now = now
	k.measureVariations(ctx, budget)
	k.discardLosers(nil)
	c := k.shortest() // the plan is not saved, so it may fail rarely
	return Result{Plan: c.witness.Plan, Needs: k.needs(k.leader()), Yielded: c.witness.Simulation.Yielded}
}

// measureVariations finds out what the leader has to vary. Without that, the output could not explain a failure that has no steps.
func (k *shrinker) measureVariations(ctx context.Context, budget time.Duration) {
	percent := k.schedule(k.now().Add(budget))
	try := func(r round) { k.try(ctx, r) }
	k.deleteVariations(try, k.leader(), percent(50))
	k.deleteYields(try, percent(60), percent(80))
	k.measureLeader(try, percent(90))
	c := k.leader()
	for _, row := range c.plan.Vary.Rows() { // a rare failure needs more evidence than deleteVariations has gathered
		if !slices.Contains(k.needs(c), row.Kind) {
			k.failsWithin(try, k.derive(c, c.plan.Without(row.Kind)), maxTries, percent(100))
		}
	}
}

// settleDetail drops the Detail from the failure's identity if the reruns of a candidate show that the Detail varies by chance.
// An occasional difference is tolerated, as when another thread logs a line just before the exit.
func (k *shrinker) settleDetail(rerun *candidate) {
	if repeated, _ := rerun.repeats(); 3*rerun.otherDetail > repeated {
		k.dropDetail()
	}
}

// doubtDetail is like settleDetail, for a failure that is too rare to have repeated in the first reruns.
func (k *shrinker) doubtDetail() {
	repeated, others := -1, 0 // the first failure does not count as a repeat
	for _, c := range k.candidates {
		repeated, others = repeated+c.failures, others+c.otherDetail
	}
	if repeated == 0 && others >= fewRuns {
		k.dropDetail()
	}
}

func (k *shrinker) dropDetail() {
	k.broad, k.failure.Failure.Identity = true, k.failure.Failure.Broad()
	for _, c := range k.candidates {
		c.failures, c.otherDetail = c.failures+c.otherDetail, 0
	}
	if k.other != nil && k.other.Resembles(k.failure.Judgment) {
		k.other = nil
	}
}
