package shrink

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/search"
)

const (
	// fewRuns tell whether a failure always repeats.
	fewRuns = 3
	// measureTime is the budget of Measure. It covers three rounds of a timeout of liveness.
	measureTime = 2 * time.Minute
)

// Measure is Run for a plain go test, which has time for only a few trials. It finds out whether the failure
// needs any fault, and whether it always repeats. Most are a broken edit, whose plan should cost next to nothing.
func Measure(ctx context.Context, s *search.Searcher, failure search.Outcome, progress func(best Result)) Result {
	k := newShrinker(s, failure)
	defer k.showProgress(progress)()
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
	if bare.failures > 0 { // which may be news, if the detail is gone
		runUpTo(bare, 1+fewRuns)
	}
	if bare.failures < bare.runs {
		runUpTo(k.original, 1+fewRuns)
	}

	c = k.leader()
	k.discardLosers(c)
	return k.result(c, len(c.plan.Steps) == 0 && c.failures > fewRuns)
}

// settleDetail drops the Detail from the identity of the failure if the reruns of a candidate show it to be
// chance. It may differ now and then, as when another thread logs a line just before the exit.
func (k *shrinker) settleDetail(rerun *candidate) {
	if repeated, _ := rerun.repeats(); 3*rerun.otherDetail > repeated {
		k.dropDetail()
	}
}

// doubtDetail is settleDetail for a failure that is too rare to have repeated in the first reruns.
func (k *shrinker) doubtDetail() {
	repeated, others := -1, 0 // the first failure is no repeat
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
