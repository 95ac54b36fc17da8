package campaign

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/searchtest"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/search/trial"
)

func TestFindsShrinksSavesAndReplays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := searchIn(t)
		c, _ := begin(t, test, realBackend(systemWith(after(fault.Kill))))
		f := c.Search(t.Context(), time.Hour, 0).Failure
		if f == nil || f.Saved == nil || f.Replay != f.Saved {
			t.Fatalf("no failure was saved: %+v", f)
		}
		want(t, "trials, steps before and after", []int{f.Trials, f.ShrunkFrom, len(f.Saved.Steps)}, "[3 3 1]")

		_, replays := begin(t, test, realBackend(systemWith(after(fault.Kill))))
		if r := replays[0]; r.Failure == nil || r.Failure.From != r.Plan || !r.Failure.Repeats.Stored {
			t.Errorf("with the bug: %+v", r)
		}
		_, replays = begin(t, test, realBackend(systemWith(noBug)))
		want(t, "after the fix", replays[0].Verdict, "passed")
		want(t, "saved", savedFailures(t, test), "[lost after kill]")
	})
}

func TestTwoPackagesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tests := map[string]Test{fault.Kill: searchIn(t), fault.Pause: searchIn(t)}
		var wg sync.WaitGroup
		for kind, test := range tests {
			c, _ := begin(t, test, realBackend(systemWith(after(kind))))
			wg.Go(func() { c.Search(t.Context(), time.Hour, 0) })
		}
		wg.Wait()
		for kind, test := range tests {
			want(t, "saved", savedFailures(t, test), "[lost after "+kind+"]")
		}
	})
}

func seedsOf(s *searchtest.System) (seeds []uint64) {
	for _, spec := range s.Specs {
		seeds = append(seeds, spec.Plan.Seed)
	}
	return seeds
}

func TestResumedSearchHasTheSeedsOfALongerOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := Test{Seed: 1}
		whole, inParts := systemWith(noBug), systemWith(noBug)
		New(test, simulatedBackend(whole, nil)).Search(t.Context(), 0, 12)

		c := New(test, simulatedBackend(inParts, nil))
		want(t, "trials at first", c.Search(t.Context(), 0, 5).Tally.Trials(), "5")
		r := c.Search(t.Context(), 0, 12)
		want(t, "the result", []any{r.Verdict, r.Tally.Trials()}, "[passed 12]")
		if !slices.Equal(seedsOf(inParts), seedsOf(whole)) {
			t.Errorf("in parts, the seeds are %v; want %v", seedsOf(inParts), seedsOf(whole))
		}
	})
}

func TestSearchGoesOnPastAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := searchIn(t)
		c, _ := begin(t, test, realBackend(systemWith(func(p faultplan.Plan) string { return cmp.Or(after(fault.Kill)(p), after(fault.Pause)(p)) })))
		c.Search(t.Context(), time.Minute, 0)
		c.Search(t.Context(), time.Minute, 0)
		if r := c.Search(t.Context(), time.Minute, 0); r.Fails() || r.Skips() || r.Earlier != 2 {
			t.Errorf("after both failures: %+v", r)
		}
		want(t, "saved", savedFailures(t, test), "[lost after kill lost after pause]")
		var record shard.Result
		c.Record(&record)
		want(t, "failures in the record", len(record.Failures), "2")
	})
}

func TestFailureOfASavedPlanIsNotSavedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := searchIn(t)
		put(t, test, "old", planOf(fault.Kill), "lost after kill", "")
		c := New(test, realBackend(systemWith(after(fault.Kill))))
		f := c.Search(t.Context(), time.Hour, 0).Failure
		if f.Saved != nil || f.Replay == nil || f.Replay.Name() != "old" {
			t.Errorf("got %+v", f)
		}
	})
}

// That a plan has passed before says nothing about today's code, however long its tries take.
func TestSavedPlanAlwaysGetsAllItsTries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := searchIn(t)
		file := faultplan.File{Plan: planOf(fault.Kill), Tries: 20}
		if err := file.Write(filepath.Join(test.Corpus.Base, test.Corpus.Dir, "slow.json")); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			_, replays := begin(t, test, realBackend(systemWith(noBug)))
			want(t, "the replay", []any{replays[0].Verdict, replays[0].Tally.Trials()}, "[passed 20]")
		}
	})
}

func TestZeroBudgetSavesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := searchIn(t)
		test.Shrink = 0
		system := systemWith(after(fault.Kill))
		f := New(test, realBackend(system)).Search(t.Context(), time.Hour, 0).Failure
		want(t, "trials, and plans", []any{len(system.Specs), savedFailures(t, test)}, "[3 []]")
		if f.Replay != nil || f.Seed != system.Specs[2].Plan.Seed {
			t.Errorf("the seed does not replay it: %+v", f)
		}
	})
}

func TestInterruptedShrinkingKeepsThePlan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := searchIn(t)
		test.Interruptible = func(ctx context.Context) (context.Context, func()) {
			return context.WithTimeoutCause(ctx, time.Second, search.ErrInterrupted)
		}
		f := New(test, realBackend(systemWith(after(fault.Kill)))).Search(t.Context(), time.Hour, 0).Failure
		if !f.Unshrunk || !f.Repeats.NoTime || !f.Saved.Unshrunk {
			t.Errorf("got %+v", f)
		}
		test.Interruptible = nil
		_, replays := begin(t, test, realBackend(systemWith(after(fault.Kill))))
		want(t, "steps after the next search", len(replays[0].Failure.Saved.Steps), "1")
	})
}

func TestWhatRealProcessesMakeOfASimulatedFailure(t *testing.T) {
	for name, c := range map[string]struct {
		model, real bug
		forbidden   bool
		want        string // suspect, failures on real processes, saved
	}{
		"only the model is broken": {always, noBug, false, "[true 0 []]"},
		"both are broken":          {always, always, false, "[false 1 [broken]]"},
		"a rare bug":               {after(fault.Kill), noBug, false, "[false 0 [lost after kill]]"},
		"a bug of both":            {after(fault.Kill), after(fault.Kill), false, "[false 1 [lost after kill]]"},
		"simulate=only":            {always, always, true, "[false 0 [broken]]"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test, b := searchIn(t), simulatedBackend(systemWith(c.model), systemWith(c.real))
				if c.forbidden {
					b.Real, b.NoComparison = nil, "forbidden"
				}
				f := New(test, b).Search(t.Context(), time.Hour, 0).Failure
				want(t, "the failure", []any{f.Suspect, f.OnReal.Failures, savedFailures(t, test)}, c.want)
			})
		})
	}
}

// A simulation cannot show a data race, for example.
func TestPlanOfRealProcessesIsAlsoReplayedOnThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := searchIn(t)
		put(t, test, "race", planOf(fault.Kill), "lost after kill", "")
		_, replays := begin(t, test, simulatedBackend(systemWith(noBug), systemWith(after(fault.Kill))))
		if f := replays[0].Failure; f == nil || f.Trial.IsSimulated() {
			t.Errorf("got %+v", replays[0])
		}
	})
}

func TestUnreadablePlanBlocksTheSearch(t *testing.T) {
	test := searchIn(t)
	put(t, test, "cut", planOf(fault.Kill), "lost", "")
	if err := os.Truncate(filepath.Join(test.Corpus.Base, test.Corpus.Dir, "cut.json"), 20); err != nil {
		t.Fatal(err)
	}
	c, replays := begin(t, test, Backend{})
	if r := replays[0]; !c.Blocked() || r.Verdict != judge.Unusable || !strings.Contains(r.Reason, "cut.json") {
		t.Errorf("got %+v", r)
	}
}

func TestShrinkBudget(t *testing.T) {
	race := faultplan.Plan{Steps: []faultplan.Step{{Sites: []string{"a", "b", "c"}}}}
	search := Test{For: time.Minute, Shrink: DefaultShrink}
	for _, c := range []struct {
		name        string
		test        Test
		plan        faultplan.Plan
		trial, want time.Duration
	}{
		{"quick trial", search, faultplan.Plan{}, time.Second, 90 * time.Second},
		{"slow trial", search, faultplan.Plan{}, 10 * time.Second, 200 * time.Second},
		{"race", search, race, time.Second, 5 * time.Minute},
		{"set by the user", Test{For: time.Minute, Shrink: time.Second}, race, time.Minute, time.Second},
		{"plain go test", Test{Shrink: DefaultShrink}, race, time.Second, 0},
	} {
		f := new(Failure)
		f.Trial.Result = trial.Result{Plan: c.plan, Took: c.trial}
		want(t, c.name, New(c.test, Backend{}).shrinkBudget(f), c.want.String())
	}
}

func TestStepWithoutEffectIsAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := searchIn(t)
		put(t, test, "fixed", planOf(fault.Kill, fault.Pause), "lost", "")
		secondMisses := trial.Result{Steps: []trial.Step{{}, {Missed: "never fired"}}, Hits: map[string]int64{fault.Kill: 1}}
		_, replays := begin(t, test, realBackend(&searchtest.System{Behave: searchtest.Always(secondMisses)}))
		if v := replays[0].Account; replays[0].Fails() || v.Outcome != evidence.Skip || !strings.HasSuffix(v.Lines[0], "[plan:fixed, step 2]") {
			t.Errorf("the verdict is %v, and that on the evidence %+v", replays[0].Verdict, v)
		}
	})
}
