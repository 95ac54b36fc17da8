package suite

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/setting"
	"github.com/distkit/dist/internal/text/transcript"
)

// A fakeSimulator says whether TestA fails in a trial, and what that costs.
type fakeSimulator func(trial.Spec) (fails bool, cost time.Duration)

func (f fakeSimulator) RunTests(ctx context.Context, t trial.Spec) (trial.Result, error) {
	fails, cost := f(t)
	log := &transcript.Test{Name: "TestA", Verdict: transcript.Pass}
	run := trial.Result{Repeat: &t, Transcript: &transcript.Test{Acts: []transcript.Act{{Subtest: log}}}, CPU: cost}
	if run.Simulation.Fingerprint = "1"; fails {
		log.Verdict = transcript.Fail
		run.Failures = []trial.Failure{{Test: "TestA", How: trial.Check, Text: "a_test.go:9: lost", Callers: []stack.Frame{{File: "a_test.go", Line: 9}}}}
	}
	return run, ctx.Err()
}

func (fakeSimulator) Build(context.Context) error { return nil }

func (fakeSimulator) Explain(context.Context, trial.Spec, func(trial.Result) (trial.Failure, bool), bool) *cause.Cause {
	return nil
}

// searched gives TestA five seeds, and decides its outcome without real Go.
func searched(ctx context.Context, o Options, fake fakeSimulator) *search {
	return searchedBy(ctx, o, fake)
}

// searchedBy is searched for any simulator.
func searchedBy(ctx context.Context, o Options, fake simulator) *search {
	o.Parallel, o.Progress = max(o.Parallel, 1), func(string) {}
	r, p := newRun(o), &Package{Simulation: Simulation{Tests: []*Test{{Name: "TestA"}}}}
	r.simulatorOf = func(*Package, trialConfig) simulator { return fake }
	s := r.newSearch(p, p.Tests[0])
	p.searches = []*search{s}
	s.advance(ctx, 5, time.Time{}) // the only error is that of ctx
	s.conclude()
	r.decide(p)
	return s
}

func TestHowManySeedsATestGets(t *testing.T) {
	for name, test := range map[string]struct {
		fails bool
		cost  time.Duration
		want  int
	}{
		"a cheap one":                    {false, time.Millisecond, everyTest.seeds},
		"a costly one":                   {false, 700 * time.Millisecond, 3},
		"a very costly one":              {false, time.Minute, 2},
		"a cheap one that always fails":  {true, time.Millisecond, steadySeeds},
		"a costly one that always fails": {true, time.Minute, policy.SteadyTrials},
	} {
		s := searched(t.Context(), Options{}, func(trial.Spec) (bool, time.Duration) { return test.fails, test.cost })
		if s.seeds != test.want || (s.test.Cost > 0) != (test.want < 5) {
			t.Errorf("%s: got %d seeds and the cost %v, want %d", name, s.seeds, s.test.Cost, test.want)
		}
	}
}

func TestWhichTrialsAreRare(t *testing.T) {
	with := []vary.Kind{vary.Stall}
	for name, test := range map[string]struct {
		Options
		want string // an x for each of the first trials that may be
	}{
		"five seeds, or -count":    {Options{}, "........."},
		"the replay of a release":  {Options{Values: setting.Values{Seed: 7}}, "........."},
		"-for":                     {Options{Values: setting.Values{For: time.Hour}}, ".....x.x."},
		"-for from a seed":         {Options{Values: setting.Values{For: time.Hour, Seed: 7}}, ".....x.x."},
		"-with":                    {Options{Values: setting.Values{With: with}}, ".x.x.x.x."},
		"the replay of a rare one": {Options{Values: setting.Values{With: with, Seed: 7}}, "x........"},
	} {
		got, s := []byte("........."), newRun(test.Options).newSearch(new(Package), &Test{Name: "TestA"})
		for n := range got {
			for seed := range uint64(20) {
				if s.rareKinds(n, seed) != nil {
					got[n] = 'x'
				}
			}
		}
		if string(got) != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestVerdictDoesNotWaitForShrinking(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	trials := 0
	s := searched(ctx, Options{}, func(trial.Spec) (bool, time.Duration) {
		if trials++; trials == 3 { // the first that explains
			interrupt()
		}
		return trials > 1, 0
	})
	if f := s.failures[0]; f.Outcome != policy.Fails || f.Replay() == "" {
		t.Errorf("got %+v", f)
	}
}

func TestBusyMachineProvesWhatAFailureNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := searched(t.Context(), Options{Values: setting.Values{With: []vary.Kind{vary.ReusedPort}}}, func(t trial.Spec) (bool, time.Duration) {
			time.Sleep(time.Second)
			return t.Plan.Vary[vary.ReusedPort] > 0, 50 * time.Millisecond
		})
		if causes := s.failures[0].Report.Causes; !slices.Equal(causes, []string{"it needs a port that is handed out again"}) {
			t.Errorf("got %q", causes)
		}
	})
}

func TestFailureOnRealGoGetsMoreSeeds(t *testing.T) {
	s := searched(t.Context(), Options{}, func(t trial.Spec) (bool, time.Duration) { return t.Plan.Vary[vary.Stall] > 0, time.Millisecond })
	if s.failures != nil {
		t.Fatal("the usual seeds have a stall")
	}
	if err := s.seekReplay(t.Context(), 1); err != nil || len(s.failures) != 1 || !s.failures[0].Evidence.FailsAnyway() {
		t.Errorf("got %v, and %d failures after %d seeds", err, len(s.failures), s.seeds)
	}
}

// Only calm trials show that a denial is no limit, and the seeds before this failure have had none since the first.
func TestLateFailureWithADenialIsAFlake(t *testing.T) {
	s := searchedBy(t.Context(), Options{}, &lateDenial{at: 25})
	if len(s.failures) != 1 || !s.failures[0].Evidence.IsFlake() {
		t.Errorf("after %d seeds, the failures are %+v, want one flake", s.seeds, s.failures)
	}
}

// A lateDenial fails the test, and denies it something, with the seed of one trial.
type lateDenial struct {
	fakeSimulator
	at, trials int
	seed       uint64
}

func (l *lateDenial) RunTests(ctx context.Context, t trial.Spec) (trial.Result, error) {
	if l.trials++; l.trials == l.at {
		l.seed = t.Plan.Seed
	}
	fails := t.Plan.Seed == l.seed
	run, err := fakeSimulator(func(trial.Spec) (bool, time.Duration) { return fails, time.Millisecond }).RunTests(ctx, t)
	if fails {
		run.Denials = []facts.Limit{{Test: "TestA", Request: "dial example.com"}}
	}
	return run, err
}

func TestSeedAloneRepeatsARareTrial(t *testing.T) {
	stalls := func(spec trial.Spec) (bool, time.Duration) { return spec.Plan.Vary[vary.Stall] > 0, time.Millisecond }
	found := searched(t.Context(), Options{Selection: sim.Selection{Run: "TestA"}}, stalls)
	if found.failures == nil {
		t.Fatal("no trial has had a stall")
	}
	seed := found.failures[0].trial.shownSeed()
	if again := searched(t.Context(), Options{Values: setting.Values{Seed: seed}}, stalls); again.failures == nil || again.failures[0].trial.shownSeed() != seed {
		t.Errorf("the seed %d has not failed again under that number", seed)
	}
}

// A twoChecks has TestA fail at line 9 in each varied trial, and before that at line 5 once some variation has been shrunk away.
type twoChecks struct{ fakeSimulator }

func (s twoChecks) RunTests(ctx context.Context, t trial.Spec) (trial.Result, error) {
	run, err := s.fakeSimulator.RunTests(ctx, t)
	if run.Failures != nil && len(t.Plan.Vary) < len(sim.SpecOf(t.Plan.Seed, nil, t.Without).Plan.Vary) {
		run.Failures = slices.Insert(run.Failures, 0, trial.Failure{Test: "TestA", How: trial.Check, Text: "a_test.go:5: late", Callers: []stack.Frame{{File: "a_test.go", Line: 5}}})
	}
	return run, err
}

func TestFailureMetWhileShrinkingCounts(t *testing.T) {
	s := searchedBy(t.Context(), Options{}, twoChecks{func(t trial.Spec) (bool, time.Duration) { return t.Plan.Vary != nil, 100 * time.Millisecond }})
	var got []string
	for _, f := range s.test.failures() {
		if f.isShown() {
			got = append(got, f.Text)
		}
	}
	if want := []string{"a_test.go:9: lost", "a_test.go:5: late"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWhichFailuresFollowAnother(t *testing.T) {
	check := func(line int) trial.Failure {
		f := trial.Failure{Test: "TestA", How: trial.Check, Callers: []stack.Frame{{File: "a_test.go", Line: line}}}
		f.Signature = fmt.Sprint("the check in line ", line)
		return f
	}
	firstIn := func(f trial.Failure, all ...trial.Failure) *Failure {
		return &Failure{Failure: f, first: &attempt{Result: trial.Result{Failures: all}}}
	}
	a, b := check(1), check(2)
	earlier := firstIn(a, a)
	for name, test := range map[string]struct {
		trial []trial.Failure
		want  bool
	}{
		"after it, in a later trial": {[]trial.Failure{a, b}, true},
		"before it":                  {[]trial.Failure{b, a}, false},
		"without it":                 {[]trial.Failure{b}, false},
	} {
		if got := firstIn(b, test.trial...).follows(earlier); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}

// Under -for, the shared trials may meet a failure of TestMain before the search of the test that causes it.
func TestFailureOfTestMainIsReportedOnce(t *testing.T) {
	s := searched(t.Context(), Options{}, func(t trial.Spec) (bool, time.Duration) { return t.Plan.Vary != nil, 0 })
	again := &Failure{Failure: s.failures[0].Failure}
	again.Test = ""
	together := s.newSearch(s.pkg, &s.pkg.Main)
	together.failures = []*Failure{again}
	together.concludeTogether()
	if got := s.pkg.Main.failures(); got != nil {
		t.Errorf("TestMain has the failures %+v", got)
	}
}

func TestStartOfAStuckGoroutineIsThatOfTheFirstTest(t *testing.T) {
	stuck := func(name, start string) *Test {
		return &Test{Name: name, Verdict: transcript.Pass, Stuck: []Stuck{{Text: "leaked (started at " + start + ")", Key: "kv.go:9"}}}
	}
	var s Summary
	s.Add(&Package{Path: "kv", Simulation: Simulation{Tests: []*Test{stuck("TestA", "a.go:1"), stuck("TestB", "b.go:1")}}})
	if got, want := s.Text(""), "(started at a.go:1)\n  in TestA in kv\n  and at the same line in TestB in kv"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}

func TestStuckGoroutinesOutsideTestsComeLast(t *testing.T) {
	var s Summary
	stuck := []Stuck{{Text: "in the library", Key: "1"}, {Text: "in the test", Key: "2", IsInTest: true}}
	s.Add(&Package{Simulation: Simulation{Tests: []*Test{{Name: "TestA", Verdict: transcript.Pass, Stuck: stuck}}}})
	if got := s.Text(""); !strings.HasPrefix(got, "in the test") || !strings.Contains(got, "in the library") {
		t.Errorf("got %q", got)
	}
}

// A hangingSimulator has TestA hang unless that is left out, and counts the trials that are not stopped early.
type hangingSimulator struct {
	fakeSimulator
	omit  []string
	whole *atomic.Int32
}

func (s hangingSimulator) RunTests(ctx context.Context, t trial.Spec) (trial.Result, error) {
	run := trial.Result{Repeat: &t, Transcript: new(transcript.Test)}
	if !slices.Contains(s.omit, "TestA") {
		run.Failures = []trial.Failure{{Test: "TestA", How: trial.Hang, IsFatal: true}}
		if t.HangsAt == 0 {
			s.whole.Add(1)
		}
	}
	return run, ctx.Err()
}

func TestReportedHangIsNotProvedAmongOtherTests(t *testing.T) {
	r, p, whole := newRun(Options{Values: setting.Values{Parallel: 1}, Progress: func(string) {}}), new(Package), new(atomic.Int32)
	r.simulatorOf = func(_ *Package, c trialConfig) simulator { return hangingSimulator{omit: c.omit, whole: whole} }
	s := r.newSearch(p, &p.Main)
	s.alone, s.lengthAlone = map[string]map[string][]Failure{"TestA": nil, "TestB": nil}, time.Second
	p.hanging.Store("TestA", true)
	if err := s.advance(t.Context(), togetherSeeds, time.Time{}); err != nil {
		t.Fatal(err)
	}
	if whole.Load() > 0 || s.failures != nil || !s.hasPassed("") {
		t.Errorf("%d trials have run to the end of the hang, and the failures are %+v", whole.Load(), s.failures)
	}
}

func TestProgressNamesASlowTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last atomic.Value
		r := newRun(Options{Values: setting.Values{Parallel: 1}, Progress: func(line string) { last.Store(line) }})
		r.simulatorOf = func(*Package, trialConfig) simulator {
			return fakeSimulator(func(trial.Spec) (bool, time.Duration) {
				time.Sleep(2 * time.Minute)
				return false, 0
			})
		}
		defer r.showProgress(t.Context())()
		s := r.newSearch(&Package{Path: "kv"}, &Test{Name: "TestA"})
		s.try(t.Context(), s.base) // the fake has no error
		if line, _ := last.Load().(string); !strings.Contains(line, "a trial of TestA of kv has been running for 1m") {
			t.Errorf("the last line is %q", line)
		}
	})
}

func TestDateIsNotBlamedForAFailureMetWhileShrinking(t *testing.T) {
	s := searched(t.Context(), Options{}, func(trial.Spec) (bool, time.Duration) { return false, 0 })
	c := s.base
	c.date = time.Date(2027, 1, 12, 0, 0, 0, 0, time.UTC)
	for _, isAdHoc := range []bool{false, true} {
		f := &Failure{Failure: trial.Failure{Test: "TestA"}, trial: &attempt{trialConfig: c, isAdHoc: isAdHoc}}
		if got := s.dateCause(t.Context(), f); (got == nil) != isAdHoc {
			t.Errorf("if shrinking has met it: %t, got %q", isAdHoc, got)
		}
	}
}
