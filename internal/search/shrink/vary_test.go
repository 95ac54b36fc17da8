package shrink

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/searchtest"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
)

// inSimulation shrinks a simulated failure of the seed 1, in a system with 100 sites whose trials fail if fails says so.
func inSimulation(t *testing.T, fails func(trial.Spec, *rand.Rand) bool) (best Result) {
	run := func(p faultplan.Plan, failed bool) (r trial.Result) {
		if failed {
			r = searchtest.LostWrite
		}
		r.Plan = p
		r.Simulation.Fingerprint = "any"
		for i := range 100 {
			if site := fmt.Sprint("site ", i); mayYield(p, site) {
				r.Simulation.Yielded = append(r.Simulation.Yielded, vary.Yielded{Site: site})
			}
		}
		return r
	}
	m := &searchtest.System{Behave: func(s trial.Spec, r *rand.Rand, _ int) trial.Result { return run(s.Plan, fails(s, r)) }}
	synctest.Test(t, func(t *testing.T) {
		plan := numberedPlan(3)
		plan.Seed = 1
		plan.Vary = vary.Odds{vary.Yield: 2, vary.ShortRead: 2, vary.DirectoryOrder: 1}
		k := shrinkerOf(m, 1, run(plan, true))
		best = Run(t.Context(), k.searcher, k.failure, 10*time.Minute, func(Result) {})
	})
	return best
}

func mayYield(p faultplan.Plan, site string) bool {
	return p.Vary[vary.Yield] > 0 && (p.Yields == nil || slices.Contains(p.Yields, site))
}

func TestShrinkVariations(t *testing.T) {
	for want, needs := range map[string]func(faultplan.Plan) bool{
		"0 kinds, needs [], at []":           func(faultplan.Plan) bool { return true },
		"1 kinds, needs [short-read], at []": func(p faultplan.Plan) bool { return p.Vary[vary.ShortRead] > 0 },
		"2 kinds, needs [yield directory-order], at [site 42]": func(p faultplan.Plan) bool {
			return mayYield(p, "site 42") && p.Vary[vary.DirectoryOrder] > 0
		},
	} {
		r := inSimulation(t, func(s trial.Spec, r *rand.Rand) bool { return hasSteps(s.Plan, 2) && needs(s.Plan) && r.IntN(3) > 0 })
		if got := fmt.Sprintf("%d kinds, needs %v, at %v", len(r.Plan.Vary), r.Needs, r.Plan.Yields); got != want || len(r.Plan.Steps) == 3 {
			t.Errorf("got %s, with %d steps; want %s", got, len(r.Plan.Steps), want)
		}
	}
}

func TestFragilePlanGivesWayToASturdyOne(t *testing.T) {
	r := inSimulation(t, func(s trial.Spec, _ *rand.Rand) bool { return s.Plan.Seed%4 == 0 })
	if r.Plan.Seed == 1 || r.Failures == 0 {
		t.Errorf("the plan has the seed %d, and has failed %d of %d times", r.Plan.Seed, r.Failures, r.Runs)
	}
}

func TestFailureThatNeverRepeatsNeedsNothingForCertain(t *testing.T) {
	if r := inSimulation(t, func(trial.Spec, *rand.Rand) bool { return false }); r.Needs != nil {
		t.Errorf("it is said to need %v", r.Needs)
	}
}

// A calm trial that passes shows that some variation is needed, but not which.
func TestCalmPassesProveNoSingleVariation(t *testing.T) {
	plan := faultplan.Plan{Seed: 1, Vary: vary.Odds{vary.Yield: 4, vary.ShortRead: 4}}
	k := &shrinker{byKey: make(map[string]*candidate)}
	winner := k.candidate(plan)
	winner.failures, winner.runs = 5, 5
	k.candidate(plan.Calm()).runs = 20
	if needs := k.needs(winner); needs != nil {
		t.Errorf("it is said to need %v", needs)
	}
	k.candidate(plan.Without(vary.Yield)).runs = 5
	if needs := k.needs(winner); !slices.Equal(needs, []vary.Kind{vary.Yield}) {
		t.Errorf("it is said to need %v, want the yields", needs)
	}
}
