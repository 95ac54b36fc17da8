package suite

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/setting"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/text/transcript"
	"github.com/distkit/dist/requirement"
)

// unevenLength returns between 5 and 25 ms, so that trials end in another order than they begin.
func unevenLength(spec trial.Spec) time.Duration {
	return time.Duration(5+spec.Plan.Seed%21) * time.Millisecond
}

// A namedSimulator is a fakeSimulator for a test of any name, which passes or skips.
type namedSimulator struct {
	fakeSimulator
	name    string
	verdict transcript.Verdict
}

func (n namedSimulator) RunTests(ctx context.Context, spec trial.Spec) (trial.Result, error) {
	r, err := n.fakeSimulator.RunTests(ctx, spec)
	log := r.Transcript.Acts[0].Subtest
	log.Name, log.Verdict = n.name, n.verdict
	return r, err
}

func TestCoresChangeNoResult(t *testing.T) {
	for name, fails := range map[string]func(seed uint64) bool{
		"a pass":           func(uint64) bool { return false },
		"a flake":          func(seed uint64) bool { return seed%13 == 0 },
		"a frequent flake": func(seed uint64) bool { return seed%7 != 0 },
		"a steady failure": func(uint64) bool { return true },
	} {
		var results []string
		for _, cores := range []int{1, 2, 8} {
			synctest.Test(t, func(t *testing.T) {
				s := searched(t.Context(), Options{Values: setting.Values{Parallel: cores}}, func(spec trial.Spec) (bool, time.Duration) {
					time.Sleep(unevenLength(spec))
					return fails(spec.Plan.Seed), time.Millisecond
				})
				result := fmt.Sprint(s.seeds, s.test.outcome(), s.details)
				for _, f := range s.failures {
					result += fmt.Sprint(f.trial.seed, f.Evidence)
				}
				results = append(results, result)
			})
		}
		if len(slices.Compact(slices.Clone(results))) != 1 {
			t.Errorf("%s on 1, 2 and 8 cores: %q", name, results)
		}
	}
}

func TestSerialTestsKeepTheCoresBusy(t *testing.T) {
	for _, cores := range []int{2, 8} {
		synctest.Test(t, func(t *testing.T) {
			var busy, running atomic.Int64
			built := &sim.Package{SuitePackage: new(simbuild.SuitePackage)}
			x := NewRunner(Options{Values: setting.Values{Parallel: cores}, Progress: func(string) {}}, built, simulation.Session{})
			defer x.Close()
			x.run.simulatorOf = func(_ *Package, c trialConfig) simulator {
				return namedSimulator{name: c.top, verdict: transcript.Pass, fakeSimulator: func(spec trial.Spec) (bool, time.Duration) {
					if n := running.Add(1); n > int64(cores) {
						t.Errorf("%d trials run at once, but %d are allowed", n, cores)
					}
					defer running.Add(-1)
					time.Sleep(unevenLength(spec))
					busy.Add(int64(unevenLength(spec)))
					return false, unevenLength(spec)
				}}
			}
			began := time.Now()
			for n := range 20 {
				go x.Enqueue(requirement.Test{Name: fmt.Sprint("Test", n)}, new(config.Config), 0)(t.Context())
			}
			for synctest.Wait(); running.Load() > 0; synctest.Wait() {
				time.Sleep(time.Millisecond)
			}
			share := float64(busy.Load()) / float64(time.Since(began)*time.Duration(cores))
			if trials := x.run.trials.Load(); share < 0.8 || trials != 20*usualSeeds {
				t.Errorf("%d trials have kept %.2f of %d cores busy", trials, share, cores)
			}
		})
	}
}

func TestHeavyTestDoesNotHoldUpItsPackage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const heavy = time.Minute
		r, p := newRun(Options{Values: setting.Values{Parallel: 4}}), new(Package)
		r.simulatorOf = func(_ *Package, c trialConfig) simulator {
			length := time.Millisecond
			if c.Selects("TestHeavy") && !slices.Contains(c.omit, "TestHeavy") {
				length = heavy
			}
			return namedSimulator{name: c.top, verdict: transcript.Pass, fakeSimulator: func(trial.Spec) (bool, time.Duration) {
				time.Sleep(length)
				return false, length
			}}
		}
		for _, name := range []string{"TestHeavy", "TestA", "TestB"} {
			p.listed, p.searches = append(p.listed, name), append(p.searches, r.newSearch(p, p.addTest(name)))
		}
		began := time.Now()
		r.firstSeeds(t.Context(), p)
		if took := time.Since(began); took > heavy+time.Second || p.searches[0].seeds != 2 || p.together.seeds == 0 {
			t.Errorf("%d seeds of the heavy test, and %d of the others together, have taken %v", p.searches[0].seeds, p.together.seeds, took)
		}
	})
}

func TestSkippingTestGetsFewSeeds(t *testing.T) {
	skips := namedSimulator{name: "TestA", verdict: transcript.Skip, fakeSimulator: func(trial.Spec) (bool, time.Duration) { return false, time.Millisecond }}
	if s := searchedBy(t.Context(), Options{}, skips); s.seeds != usualSeeds {
		t.Errorf("got %d seeds, want %d", s.seeds, usualSeeds)
	}
}
