package shrink

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/searchtest"
	"github.com/distkit/dist/internal/search/trial"
)

// racePlan returns a plan whose episodes are each a preemption at so many sites, and a fault.
func racePlan(seed uint64, episodes, sites int) faultplan.Plan {
	p := numberedPlan(2 * episodes)
	p.Seed = seed
	for i := range episodes {
		step := &p.Steps[2*i]
		step.Healed = i > 0
		for site := range sites {
			step.Sites = append(step.Sites, fmt.Sprint(i, "/", site))
		}
	}
	return p
}

func TestShrinkNarrowsTheSites(t *testing.T) {
	type goal struct {
		budget time.Duration
		of10   int // runs that must end at the site
	}
	// The longer budget has as many simulated trials as five minutes have of the zoo's on two cores.
	easy, hard := goal{simulatedBudget, 9}, goal{140 * time.Second, 8}
	type replay struct {
		sites   float64
		culprit bool // its plan has the site and the fault that matter
		first   bool // its plan is a part of the one that found the race
	}
	ifCulprit := func(tr replay, rate float64) float64 {
		if tr.culprit {
			return rate
		}
		return 0
	}
	for _, test := range []struct {
		name            string
		goal            goal
		episodes, sites int // of the first plan; without sites, later ones have six
		rate            func(replay) float64
	}{
		{"stragglers", easy, 3, 6, func(tr replay) float64 { return ifCulprit(tr, 0.6) }},
		{"many stragglers", easy, 3, 40, func(tr replay) float64 { return ifCulprit(tr, 0.6) }},
		{"sites that take turns", hard, 1, 50, func(tr replay) float64 { return ifCulprit(tr, 0.8*(1-math.Exp(-3/tr.sites))) }},
		{"found by an accident", hard, 1, 16, func(tr replay) float64 {
			if tr.first {
				return ifCulprit(tr, 0.02)
			}
			return ifCulprit(tr, 0.8)
		}},
		{"found without preemption", hard, 1, 0, func(tr replay) float64 { return max(ifCulprit(tr, 0.9), 0.1) }},
		{"any site will sometimes do", hard, 1, 16, func(tr replay) float64 { return max(ifCulprit(tr, 0.9), min(tr.sites, 0.2)) }},
	} {
		t.Run(test.name, func(t *testing.T) {
			narrowed, took := 0, time.Duration(0)
			for seed := range *shrinkSeeds {
				failure := searchtest.LostWrite
				failure.Plan = racePlan(uint64(seed+1), test.episodes, test.sites)
				episode := seed % test.episodes
				sites := cmp.Or(test.sites, 6)
				culprit := fmt.Sprint(episode, "/", seed%sites)
				m := searchtest.System{Behave: func(sp trial.Spec, r *rand.Rand, _ int) (o trial.Result) {
					p, rate := sp.Plan, 0.1 // at which the search finds the race
					if sp.Replay {
						kept := sitesOf(p.Steps)
						rate = test.rate(replay{float64(len(kept)), hasSteps(p, 2*episode+1) && slices.Contains(kept, culprit), p.Seed == failure.Plan.Seed})
					} else {
						p = racePlan(p.Seed, test.episodes, sites)
					}
					if r.Float64() < rate {
						o = searchtest.LostWrite
					}
					o.Plan = p
					return o
				}}
				synctest.Test(t, func(t *testing.T) {
					began := time.Now()
					failure.Space.Kinds = map[string][]string{fault.Preempt: {"node-1"}}
					c := shrinkerOf(&m, uint64(seed), failure).shrink(t.Context(), test.goal.budget)
					if left := sitesOf(c.plan.Steps); len(left) <= faultplan.FewSites && slices.Contains(left, culprit) && 4*c.failures >= c.runs {
						narrowed++
					}
					took += time.Since(began)
				})
			}
			t.Logf("%d of %d runs have kept the site that matters and at most one more; %.0fs", narrowed, *shrinkSeeds, took.Seconds()/float64(*shrinkSeeds))
			if 10*narrowed < test.goal.of10**shrinkSeeds {
				t.Errorf("want %d of 10", test.goal.of10)
			}
		})
	}
}
