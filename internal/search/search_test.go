package search

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/searchtest"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/load"
)

var (
	mistake   = searchtest.Failure(finding.Finding{Kind: finding.Unusable}, "no such port")
	undecided = searchtest.Failure(finding.Finding{Kind: finding.Unknown}, "out of time\nat key 3")
	starved   = searchtest.Failure(finding.Finding{Kind: finding.Timeout, Load: load.Starved}, "no progress")
)

func newSearcher(m *searchtest.System, seed uint64, parallel int) Stage {
	return Stage{Searcher: &Searcher{Runner: m.Runner(seed), Parallel: parallel}}
}

func searchFor(ctx context.Context, s Stage, seed uint64, budget time.Duration) *Tally {
	r := NewTally(Goal{For: budget})
	s.Run(ctx, NewRandom(seed), r)
	return r
}

func find(t *testing.T, m *searchtest.System, seed uint64, budget time.Duration) (r *Tally, s Stage, took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		s = newSearcher(m, seed, 6)
		r = searchFor(t.Context(), s, seed, budget)
		took = time.Since(began)
		if m.Running() != 0 {
			t.Errorf("%d trials outlive the search", m.Running())
		}
	})
	return r, s, took
}

func doubt(r *Tally) string {
	_, reason := r.Verdict()
	for _, item := range r.evidenceOfVerdicts() {
		reason += item.Why
	}
	return reason
}

func TestSearchUsesItsTime(t *testing.T) {
	seeds := make(map[uint64]bool)
	for seed := uint64(1); seed <= 2; seed++ {
		m := searchtest.System{Behave: searchtest.Always(trial.Result{Operations: 10})}
		r, _, took := find(t, &m, seed, time.Minute)
		if r.End != nil || doubt(r) != "" || r.Trials() < 80 || r.Operations != 10*r.Trials() || m.Most != 6 {
			t.Errorf("%s, %d at once; ended by %v, doubt %q", r.Counts(), m.Most, r.End, doubt(r))
		}
		if took < time.Minute || took > time.Minute+2*searchtest.TrialTime {
			t.Errorf("took %v, want a minute and the end of the running trials", took)
		}
		if m.Specs[0].Plan.Seed != seed {
			t.Errorf("the first trial has seed %d, want %d", m.Specs[0].Plan.Seed, seed)
		}
		for _, sp := range m.Specs {
			if seeds[sp.Plan.Seed] {
				t.Errorf("two trials have seed %d", sp.Plan.Seed)
			}
			seeds[sp.Plan.Seed] = true
		}
	}
	m := searchtest.System{Behave: searchtest.Always(trial.Result{})}
	if r, _, _ := find(t, &m, 1, 0); r.Trials() != 1 {
		t.Errorf("without time: %s, want one trial", r.Counts())
	}
}

func TestSearchEnds(t *testing.T) {
	chance := func(p float64, o trial.Result) func(trial.Spec, *rand.Rand, int) trial.Result {
		return func(_ trial.Spec, r *rand.Rand, _ int) trial.Result {
			if r.Float64() < p {
				return o
			}
			return trial.Result{}
		}
	}
	underLoad := func(limit int) func(trial.Spec, *rand.Rand, int) trial.Result {
		return func(_ trial.Spec, _ *rand.Rand, load int) trial.Result {
			if load > limit {
				return searchtest.Timeout
			}
			return trial.Result{}
		}
	}
	for _, test := range []struct {
		name     string
		behave   searchtest.Behavior
		end      judge.Verdict
		doubt    string
		early    bool
		parallel int
	}{
		{"failure", chance(0.1, searchtest.LostWrite), judge.Failed, "", true, 6},
		{"unusable", chance(0.1, mistake), judge.Unusable, "", true, 6},
		{"few unknown", chance(0.3, undecided), judge.Passed, "", false, 6},
		{"most unknown", chance(0.7, undecided), judge.Passed, "most trials could not be checked", false, 6},
		{"all unknown", searchtest.Always(undecided), judge.Passed, "most trials could not be checked", true, 6},
		{"timeout alone", searchtest.Always(searchtest.Timeout), judge.Failed, "", true, 6},
		{"timeout by load", underLoad(3), judge.Passed, "", false, 3},
		{"starved by load", func(_ trial.Spec, _ *rand.Rand, load int) (o trial.Result) {
			if load > 3 {
				o = starved
			}
			return o
		}, judge.Passed, "", false, 3},
		{"timeout by any load", underLoad(1), judge.Passed, "", false, 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := searchtest.System{Behave: test.behave}
			r, s, took := find(t, &m, 1, 5*time.Minute)
			end, reason := judge.Passed, doubt(r)
			if r.End != nil {
				end, reason = r.End.Verdict, ""
			}
			if end != test.end || reason != test.doubt || took < 5*time.Minute != test.early || s.Parallel != test.parallel {
				t.Errorf("%v after %v with doubt %q, %d at once; %s", end, took, reason, s.Parallel, r.Counts())
			}
		})
	}
}

func TestRerunThatIsCutOffDecidesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := searchtest.System{Behave: func(sp trial.Spec, _ *rand.Rand, _ int) (o trial.Result) {
			if sp.Name == "trial-3" {
				return searchtest.Timeout
			}
			return o
		}}
		ctx, cancel := context.WithTimeout(t.Context(), 2*searchtest.TrialTime)
		defer cancel()
		s, run := newSearcher(&m, 1, 6), m.Runner(1)
		s.Runner = func(ctx context.Context, sp trial.Spec, enter func(trial.Phase)) trial.Result {
			if sp.Replay {
				<-ctx.Done()
			}
			return run(ctx, sp, enter)
		}
		if r := searchFor(ctx, s, 1, time.Second); r.With(judge.Passed) == 0 || !strings.Contains(doubt(r), "its rerun was cut off") {
			t.Errorf("%s, with the doubt %q", r.Counts(), doubt(r))
		}
	})
}

// A deadlock must not be excused by the load that the search itself makes.
func TestSlowTrialGetsTheMachine(t *testing.T) {
	for _, overloaded := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			m := searchtest.System{Behave: searchtest.Always(trial.Result{Took: searchtest.TrialTime})}
			s, run, beside := newSearcher(&m, 1, 6), m.Runner(1), 0
			s.Overloaded = func() bool { return overloaded }
			s.Runner = func(ctx context.Context, sp trial.Spec, enter func(trial.Phase)) trial.Result {
				if sp.Name != "trial-9" {
					return run(ctx, sp, enter)
				}
				time.Sleep(25 * time.Second)
				beside = m.Running()
				return trial.Result{}
			}
			if r := searchFor(t.Context(), s, 1, time.Minute); (beside == 0) != overloaded || r.Trials() < 40 {
				t.Errorf("overloaded: %t; %d trials ran beside the slow one, and %d in all", overloaded, beside, r.Trials())
			}
		})
	}
}

func TestSearchKeepsFewArtifacts(t *testing.T) {
	dir := t.TempDir()
	m := searchtest.System{Behave: func(sp trial.Spec, r *rand.Rand, load int) (o trial.Result) {
		if load > 1 && r.IntN(10) == 0 {
			o = searchtest.Timeout
			o.Artifacts, _ = os.MkdirTemp(dir, "")
		}
		return o
	}}
	r, _, _ := find(t, &m, 1, 10*time.Minute)
	if kept, _ := os.ReadDir(dir); r.Excused[excuse.Unrepeated.Name] < 10 || len(kept) != 1 || !strings.Contains(r.Details(), kept[0].Name()) {
		t.Errorf("%d timeouts left %d directories, want the one that the summary names:%s", r.Excused[excuse.Unrepeated.Name], len(kept), r.Details())
	}
}

func TestReplayTries(t *testing.T) {
	nth := func(n string) func(trial.Spec, *rand.Rand, int) trial.Result {
		return func(sp trial.Spec, _ *rand.Rand, _ int) (o trial.Result) {
			if sp.Name == "trial-"+n {
				o = searchtest.LostWrite
			}
			return o
		}
	}
	for _, test := range []struct {
		name   string
		behave searchtest.Behavior
		fails  bool
	}{
		{"at the last try", nth("10"), true},
		{"after the last try", nth("11"), false},
		{"timeout alone", searchtest.Always(searchtest.Timeout), true},
		{"timeout by load", func(_ trial.Spec, _ *rand.Rand, load int) trial.Result {
			if load > 1 {
				return searchtest.Timeout
			}
			return trial.Result{}
		}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := NewTally(Goal{Tries: 10})
			newSearcher(&searchtest.System{Behave: test.behave}, 1, 6).Run(t.Context(), NewReplay(faultplan.Plan{Seed: 1}), r)
			if fails := r.End != nil || doubt(r) != ""; fails != test.fails {
				t.Errorf("%s: fails: %v; %s", test.name, fails, r.Counts())
			}
		})
	}
}

func TestSearchEndsBeforeItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const took = 7 * time.Second
		s := &Searcher{Parallel: 3, Runner: func(ctx context.Context, _ trial.Spec, _ func(trial.Phase)) trial.Result {
			select {
			case <-time.After(took):
				return trial.Result{Took: took}
			case <-ctx.Done():
				return trial.Result{Aborted: true}
			}
		}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if r := searchFor(ctx, Stage{Searcher: s}, 1, time.Hour); r.Trials() != 18 || r.Excused[excuse.CutOff.Name] != 0 {
			t.Errorf("want six rounds of three trials, and none cut off: %s%s", r.Counts(), r.Details())
		}
	})
}

// Each trial of the simulation is served after a time that grows with the number of those that run.
func TestParallelismFollowsTheLoad(t *testing.T) {
	for _, test := range []struct {
		name      string
		start     time.Duration // of a cluster that has the machine to itself
		tolerated int           // how many trials do not overload the machine
		from, to  int           // the most that may ever run
	}{
		{"light servers on a busy machine", 100 * time.Millisecond, 0, 8, 8},
		{"heavy servers on a large machine", 10 * time.Second, 8, 8, 8},
		{"heavy servers on a small machine", 10 * time.Second, 2, 2, 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			running, most := 0, 0
			add := func(n int) int {
				mu.Lock()
				defer mu.Unlock()
				running += n
				most = max(most, running)
				return running
			}
			var progress [][]trial.Phase
			s := Stage{Searcher: &Searcher{Parallel: 1, Most: 8, Overloaded: func() bool { return add(0) > test.tolerated }}}
			s.Progress = func(stalled []trial.Phase) { progress = append(progress, stalled) }
			s.Runner = func(_ context.Context, sp trial.Spec, enter func(trial.Phase)) trial.Result {
				defer add(-1)
				enter(trial.AwaitingService)
				time.Sleep(test.start * time.Duration(add(1)))
				enter(trial.Injecting)
				time.Sleep(test.start * 20)
				return trial.Result{}
			}
			searchFor(t.Context(), s, 1, 1000*test.start)
			if most < test.from || most > test.to {
				t.Errorf("%s: up to %d trials at once, want %d to %d", test.name, most, test.from, test.to)
			}
			if want := []trial.Phase{trial.AwaitingService}; test.start > progressEvery && !slices.Equal(progress[0], want) {
				t.Errorf("%s: the first progress is %q, want %q", test.name, progress[0], want)
			}
		})
	}
}

func TestRandomRemembers(t *testing.T) {
	r := NewRandom(1)
	earlier, _ := r.Next()
	wait := func(pattern, missed string) {
		r.Observe(earlier, judged(trial.Result{
			Plan:  faultplan.Plan{Steps: []faultplan.Step{{Args: fault.Args{Files: pattern}}}},
			Steps: []trial.Step{{Armed: true, Missed: missed}},
			Space: faultplan.Space{Actions: []string{"compact", "upgrade"}}, Hits: map[string]int64{"compact": 1, "upgrade": 0},
		}))
	}
	for _, missed := range []string{"never fired", "", "never fired"} {
		wait("wal/*", missed)
		wait("LOCK", "never fired")
	}
	if s, _ := r.Next(); fmt.Sprint(s.FileMisses, s.Proven) != "map[LOCK:3 wal/*:0] [compact]" {
		t.Errorf("the next spec has the misses %v, and %v as proven", s.FileMisses, s.Proven)
	}
	if len(earlier.FileMisses) > 0 {
		t.Errorf("the spec of a running trial has changed: %v", earlier.FileMisses)
	}
}
