package shrink

import (
	"math"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/faultplan"
)

// A candidate is a plan that was tried while shrinking.
type candidate struct {
	plan             faultplan.Plan
	failures, runs   int
	otherDetail      int // runs that failed in the same way, except for the Detail of the identity
	running, started int
	witness          *search.Outcome  // its first failure; may be nil
	simplified       int              // how many variants in a row have led to this plan
	variants         []faultplan.Plan // plans with one step or variation changed, yet to be tried
	recorded         *search.Outcome  // a failure that was run with artifacts
}

// repeats returns how often the candidate has failed again, in how many runs. The first failure is left out: it is why the
// candidate is considered at all, and would bias the rate.
func (c *candidate) repeats() (failures, runs int) { return c.failures - 1, c.runs - 1 }

// rate is a cautious estimate of how often the candidate fails.
func (c *candidate) rate() float64 { return (float64(c.failures) - 0.75) / float64(c.runs+2) }

// worth is how good a regression test the candidate is if it fails at the given rate. A step must
// raise the rate to earn its place, and beyond a rate of one half a few tries make up for the rest.
func (c *candidate) worth(rate float64) float64 {
	w := min(rate, 0.5) * math.Pow(0.6, float64(len(c.plan.Steps))) * math.Pow(1.02, float64(c.simplified))
	if len(c.plan.Steps) > fewSteps {
		w /= 2
	}
	if len(c.plan.Steps) > readableSteps {
		w /= 5
	}
	if sites := len(sitesOf(c.plan.Steps)); manySites(c.plan) {
		w *= 0.3 / math.Sqrt(float64(sites))
	} else if sites > 1 {
		w *= 0.6
	}
	return w * calmness(c.plan)
}

// triesFor returns how many tries a replay needs to miss a failure at most 1 time in 100, given how often the failure has
// repeated. It averages over the rates that could have given those counts (a beta distribution). But far more failures are
// deterministic than that assumes, so a failure that has always repeated gets few tries.
func triesFor(failures, runs int) (tries int) {
	for miss := 1.0; miss > 0.01 && tries < maxTries; tries++ {
		miss *= float64(runs-failures+1+tries) / float64(runs+2+tries)
	}
	if failures == runs && runs >= fewRuns {
		return min(tries, fewRuns)
	}
	return tries
}
