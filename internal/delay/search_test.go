package delay

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// surveyOf returns one in which each of some roles comes to its own sites once.
func surveyOf(roles, sites uint32) (s Survey) {
	for site := range roles * sites {
		s = append(s, Visit{Visitor: Visitor{site, site / sites}, Count: 1})
	}
	return s
}

func TestPlansKeepTheirBoundAndTryEachSite(t *testing.T) {
	for _, bound := range []time.Duration{40 * time.Millisecond, MostDelay} {
		planner, tried := NewPlanner(1, bound), make(map[uint32]bool)
		planner.Add(surveyOf(3, 50))
		for range 60 {
			plan := planner.Next()
			if again, err := ParsePlan(plan.String()); plan.Total() > bound || err != nil || !slices.Equal(again, plan) {
				t.Fatalf("%v: %v, %v in all", plan, err, plan.Total())
			}
			for _, d := range plan {
				tried[d.Site] = true
			}
		}
		if len(tried) != 150 {
			t.Errorf("within %v, %d of 150 sites were tried", bound, len(tried))
		}
	}
}

func TestMalformedPlans(t *testing.T) {
	for _, text := range []string{"", "a:b:1", "a:b:0:1ms", "a:b:1:0s", "a:b:1:1h", "a:b:1:1ms,", "zzzzzzzz:b:1:1ms"} {
		if plan, err := ParsePlan(text); err == nil {
			t.Errorf("%q: got %v", text, plan)
		}
	}
}

// flake returns the function for a test that fails if one site is delayed for 15 ms, and otherwise at some rate.
func flake(random *rand.Rand, site uint32, rate float64) func(Plan) bool {
	return func(plan Plan) bool {
		isCause := func(d Delay) bool { return d.Site == site && d.Length >= 15*time.Millisecond }
		return slices.ContainsFunc(plan, isCause) || random.Float64() < rate
	}
}

func TestShrinkingCopesWithNoise(t *testing.T) {
	var plan Plan
	for _, v := range surveyOf(1, 20) {
		plan = append(plan, Delay{v.Visitor, 1, 20 * time.Millisecond})
	}
	for _, rate := range []float64{0, 0.3, 0.6} {
		right, wrong := 0, 0
		for seed := range uint64(100) {
			random, site := rand.New(rand.NewPCG(seed, 0)), uint32(seed%20)
			got := Shrinker{flake(random, site, rate), rate, MostDelay}.Shrink(plan)
			if len(got.Plan) == 1 && got.Plan[0].Site == site && got.IsReliable && got.Plan[0].Length == 100*time.Millisecond {
				right++
			}
			if (Shrinker{flake(random, 99, rate), rate, MostDelay}).Shrink(plan).IsReliable {
				wrong++
			}
		}
		if right < 85 || wrong > 5 {
			t.Errorf("at the rate %v, it has found %d of 100 causes, and invented %d", rate, right, wrong)
		}
	}
}
