package shrink

import (
	"context"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/searchtest"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/testenv"
)

var shrinkSeeds = flag.Int("shrink-seeds", 10, "simulated failures of each kind in TestShrinkFlaky")

const (
	simulatedBudget = 90 * time.Second
	parallel        = 6 // the number of trials that run at once
)

// shrinkSteps shrinks a failure of a plan of so many steps.
func shrinkSteps(t *testing.T, m *searchtest.System, seed uint64, steps int, failure trial.Result) (c *candidate, k *shrinker, took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		failure.Plan = numberedPlan(steps)
		failure.Plan.Seed = seed
		k = shrinkerOf(m, seed, failure)
		c = k.shrink(t.Context(), simulatedBudget)
		took = time.Since(began)
	})
	if took > simulatedBudget+time.Second {
		t.Errorf("shrinking took %v, more than its budget", took)
	}
	return c, k, took
}

func shrinkerOf(m *searchtest.System, seed uint64, failure trial.Result) *shrinker {
	s := search.Stage{Searcher: &search.Searcher{Runner: m.Runner(seed), Parallel: parallel}}
	return newShrinker(s, search.Outcome{Result: failure, Judgment: judge.Trial(failure, nil)}, func(Result) {})
}

// atRate judges a plan by how often it fails.
func atRate(rate func(faultplan.Plan) float64) func(trial.Spec, *rand.Rand, int) trial.Result {
	return func(sp trial.Spec, r *rand.Rand, _ int) trial.Result {
		if r.Float64() < rate(sp.Plan) {
			return searchtest.LostWrite
		}
		return trial.Result{}
	}
}

// TestShrinkFlaky counts how often shrinking ends with at most four steps, and with a replay that fails
// in 9 of 10 runs.
func TestShrinkFlaky(t *testing.T) {
	testenv.NeedExtended(t)
	const steps = 12
	type system func(p faultplan.Plan, order []int) float64 // order is a permutation of the steps
	needs := func(n int, rate float64) system {
		return func(p faultplan.Plan, order []int) float64 {
			if hasSteps(p, order[:n]...) {
				return rate
			}
			return 0
		}
	}
	for _, test := range []struct {
		name  string
		rate  system
		short float64 // the share that must have few steps
	}{
		{"no step, always", needs(0, 1), 1},
		{"1 step, always", needs(1, 1), 1},
		{"3 steps, always", needs(3, 1), 1},
		{"1 step, 1 in 3", needs(1, 1./3), 0.9},
		{"2 steps, 1 in 3", needs(2, 1./3), 0.85},
		{"3 steps, 1 in 3", needs(3, 1./3), 0.5},
		{"1 step, 1 in 5", needs(1, 0.2), 0.9},
		{"2 steps, 1 in 5", needs(2, 0.2), 0.6},
		{"any of 4 steps, each 1 in 8", func(p faultplan.Plan, order []int) float64 {
			miss := 1.0
			for _, i := range order[:4] {
				miss *= 1 - needs(1, 1./8)(p, []int{i})
			}
			return 1 - miss
		}, 0.9},
		{"1 step rarely, 2 mostly", func(p faultplan.Plan, order []int) float64 {
			return max(needs(1, 0.05)(p, order), needs(2, 0.8)(p, order))
		}, 0.9},
	} {
		t.Run(test.name, func(t *testing.T) {
			var short, caught, length, tries float64
			var took time.Duration
			for seed := range uint64(*shrinkSeeds) {
				order := rand.New(rand.NewPCG(seed, 0)).Perm(steps)
				rate := func(p faultplan.Plan) float64 { return test.rate(p, order) }
				c, _, d := shrinkSteps(t, &searchtest.System{Behave: atRate(rate)}, seed+1, steps, searchtest.LostWrite)
				if rate(c.plan) == 0 {
					t.Fatalf("seed %d: the shrunk plan cannot fail: %v", seed, c.plan.Steps)
				}
				if len(c.plan.Steps) <= fewSteps {
					short++
				}
				n := triesFor(c.repeats())
				caught += 1 - math.Pow(1-rate(c.plan), float64(n))
				length, tries, took = length+float64(len(c.plan.Steps)), tries+float64(n), took+d
			}
			n := float64(*shrinkSeeds)
			t.Logf("%.0f%% have few steps, %.1f on average; %.1f%% of replays fail, with %.0f tries; %.0fs", 100*short/n, length/n, 100*caught/n, tries/n, took.Seconds()/n)
			if short/n < test.short || caught/n < 0.9 {
				t.Errorf("want %.0f%% with few steps, and 90%% of replays", 100*test.short)
			}
		})
	}
}

func TestShrinkKeepsTheSignature(t *testing.T) {
	m := searchtest.System{Behave: func(sp trial.Spec, _ *rand.Rand, _ int) trial.Result {
		if hasSteps(sp.Plan, 2, 5) {
			return searchtest.LostWrite
		}
		return searchtest.Failure(finding.New(finding.Violation, "panic"), "another bug")
	}}
	c, k, _ := shrinkSteps(t, &m, 1, 8, searchtest.LostWrite)
	if len(c.plan.Steps) != 2 || !hasSteps(c.plan, 2, 5) || k.other == nil {
		t.Errorf("shrunk to %v; the other failure: %v", c.plan.Steps, k.other)
	}
}

func TestShrinkSimplifiesSteps(t *testing.T) {
	m := searchtest.System{Behave: atRate(func(p faultplan.Plan) float64 {
		if hasSteps(p, 7) && p.Steps[len(p.Steps)-1].For == 500e6 {
			return 1
		}
		return 0
	})}
	c, _, _ := shrinkSteps(t, &m, 1, 8, searchtest.LostWrite)
	if s := c.plan.Steps; len(s) != 1 || s[0].At >= numberedPlan(8).Steps[7].At || s[0].For != 500e6 {
		t.Errorf("shrunk to %v, want the last step, earlier and as long", s)
	}
}

func TestShrinkLongPlan(t *testing.T) {
	m := searchtest.System{Behave: atRate(func(p faultplan.Plan) float64 {
		if hasSteps(p, 99) {
			return 1
		}
		return 0
	})}
	if c, _, _ := shrinkSteps(t, &m, 1, 120, searchtest.LostWrite); len(c.plan.Steps) > 2 || !hasSteps(c.plan, 99) {
		t.Errorf("shrunk to %v", c.plan.Steps)
	}
}

func TestShrinkUsesItsTimeOnALongPlan(t *testing.T) {
	for steps, usesAll := range map[int]bool{2: false, readableSteps + 1: true} {
		needsAll := searchtest.System{Behave: atRate(func(p faultplan.Plan) float64 { return float64(len(p.Steps) / steps) })}
		synctest.Test(t, func(t *testing.T) {
			const budget = 10 * time.Minute
			failure, began := searchtest.LostWrite, time.Now()
			failure.Plan = numberedPlan(steps)
			shrinkerOf(&needsAll, 1, failure).shrink(t.Context(), budget)
			if took := time.Since(began); took > budget*3/4 != usesAll {
				t.Errorf("shrinking %d steps took %v of %v", steps, took, budget)
			}
		})
	}
}

func TestShrinkWithoutRepeat(t *testing.T) {
	c, k, _ := shrinkSteps(t, &searchtest.System{Behave: searchtest.Always(trial.Result{})}, 1, 8, searchtest.LostWrite)
	if failures, runs := c.repeats(); c != k.original || failures != 0 || runs < minRuns || triesFor(failures, runs) != maxTries {
		t.Errorf("%d steps, repeats %d of %d times", len(c.plan.Steps), failures, runs)
	}
}

// Under load every plan times out, but only the real cause does so alone.
func TestShrinkTimeoutRepeatsAlone(t *testing.T) {
	for _, busy := range []bool{false, true} {
		m := searchtest.System{Behave: func(sp trial.Spec, _ *rand.Rand, load int) trial.Result {
			if hasSteps(sp.Plan, 3) || busy && load > 1 {
				return searchtest.Timeout
			}
			return trial.Result{}
		}}
		if c, _, _ := shrinkSteps(t, &m, 1, 8, searchtest.Timeout); !hasSteps(c.plan, 3) || !busy && len(c.plan.Steps) != 1 {
			t.Errorf("busy %v: shrunk to %v", busy, c.plan.Steps)
		}
	}
}

func TestShrinkKeepsOneRecording(t *testing.T) {
	dir := t.TempDir()
	m := searchtest.System{Behave: func(sp trial.Spec, _ *rand.Rand, _ int) trial.Result {
		o := searchtest.LostWrite
		if !sp.Discard {
			o.Artifacts, _ = os.MkdirTemp(dir, "")
		}
		return o
	}}
	c, _, _ := shrinkSteps(t, &m, 1, 8, searchtest.LostWrite)
	if kept, _ := os.ReadDir(dir); c.recorded == nil || len(kept) != 1 {
		t.Errorf("%d directories are left; recorded: %v", len(kept), c.recorded)
	}
}

func TestShrinkInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		failure, began := searchtest.LostWrite, time.Now()
		failure.Plan = numberedPlan(8)
		k := shrinkerOf(&searchtest.System{Behave: searchtest.Always(failure)}, 1, failure)
		if c := k.shrink(ctx, time.Hour); c != k.original || time.Since(began) != time.Second {
			t.Errorf("%d steps after %v", len(c.plan.Steps), time.Since(began))
		}
	})
}

func TestKeepStepsUnchains(t *testing.T) {
	steps := numberedPlan(4).Steps
	steps[1].Healed, steps[2].Then, steps[3].Then = true, true, true
	if kept := keepSteps(steps, func(i int) bool { return i != 1 }); len(kept) != 3 || kept[1].Then || !kept[1].Healed || !kept[2].Then || !steps[2].Then {
		t.Errorf("kept %v", kept)
	}
	steps[1].On.Answers, steps[2].Then, steps[2].With = 7, false, true
	if kept := keepSteps(steps, func(i int) bool { return i != 1 }); kept[1].With || !kept[1].Healed || kept[1].On.Answers != 7 {
		t.Errorf("the trigger is lost: %v", kept)
	}
}

func TestTriesFor(t *testing.T) {
	for _, test := range [][3]int{{2, 2, 7}, {3, 3, 3}, {40, 40, 2}, {4, 5, 6}, {4, 20, 29}, {0, 20, maxTries}} {
		if got := triesFor(test[0], test[1]); got != test[2] {
			t.Errorf("%d of %d: %d tries, want %d", test[0], test[1], got, test[2])
		}
	}
}

// numberedPlan returns a plan whose step i targets node-i.
func numberedPlan(steps int) faultplan.Plan {
	p := faultplan.Plan{Seed: 7}
	for i := range steps {
		p.Steps = append(p.Steps, faultplan.Step{
			Kind: "kill", Nodes: []faultplan.Target{faultplan.Target(fmt.Sprint("node-", i))},
			At: faultplan.Duration(i) * 200e6, For: 500e6,
		})
	}
	return p
}

func hasSteps(p faultplan.Plan, numbers ...int) bool {
	for _, i := range numbers {
		if !slices.ContainsFunc(p.Steps, func(s faultplan.Step) bool { return string(s.Nodes[0]) == fmt.Sprint("node-", i) }) {
			return false
		}
	}
	return true
}

func TestStepsAfterTheFailureAreNeverRun(t *testing.T) {
	const steps, needed = 19, 3
	m := &searchtest.System{Behave: atRate(func(p faultplan.Plan) float64 {
		if hasSteps(p, needed-1) {
			return 1
		}
		return 0
	})}
	failure := searchtest.Failure(finding.Finding{Kind: finding.Violation, Identity: searchtest.LostWrite.Failures[0].Identity, ShownAt: needed}, "")
	for i := range steps {
		failure.Steps = append(failure.Steps, trial.Step{Began: time.Duration(i + 1)})
	}
	c, _, _ := shrinkSteps(t, m, 1, steps, failure)
	if slices.ContainsFunc(m.Specs, func(s trial.Spec) bool { return len(s.Plan.Steps) > needed }) || len(c.plan.Steps) != 1 {
		t.Errorf("some trial has had a step from after the failure, or %d steps are left", len(c.plan.Steps))
	}
}
