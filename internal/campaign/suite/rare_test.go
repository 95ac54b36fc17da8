package suite

import (
	"cmp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/campaign/policy"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/text/transcript"
)

func TestWhichTrialsAreRare(t *testing.T) {
	with := []vary.Kind{vary.Stall}
	for name, test := range map[string]struct {
		Options
		want string // an x for each of the first trials that may be
	}{
		"five seeds, or -count":    {Options{}, "........."},
		"the replay of a release":  {Options{Seed: 7}, "........."},
		"-for":                     {Options{For: time.Hour}, ".....x.x."},
		"-for from a seed":         {Options{For: time.Hour, Seed: 7}, ".....x.x."},
		"-with":                    {Options{With: with}, ".x.x.x.x."},
		"the replay of a rare one": {Options{With: with, Seed: 7}, "x........"},
	} {
		got := []byte(".........")
		for n := range got {
			for seed := range uint64(20) {
				if test.rareKinds(n, seed) != nil {
					got[n] = 'x'
				}
			}
		}
		if string(got) != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestPassWithAStallMakesNoFlake(t *testing.T) {
	r := &run{Options: Options{With: []vary.Kind{vary.Stall}, Progress: func(string) {}}}
	r.simulatorOf = func(*Package, recipe, string) simulator {
		return fakeSimulator(func(t sim.PlainTrial) sim.PlainRun {
			log := &transcript.Test{Name: "TestA", Verdict: transcript.Pass}
			run := sim.PlainRun{Log: &transcript.Test{Acts: []transcript.Act{{Subtest: log}}}}
			if t.Plan.Vary[vary.Stall] == 0 {
				log.Verdict, run.Failures = transcript.Fail, []sim.PlainFailure{{Test: "TestA", How: sim.Check}}
			}
			return run
		})
	}
	p := &Package{Simulation: Simulation{Tests: []*Test{{Name: "TestA"}}}}
	s := r.newSearch(p, p.Tests[0])
	if err := s.advance(t.Context(), 5, time.Time{}, 1); err != nil {
		t.Fatal(err)
	} else if err := s.conclude(t.Context()); err != nil {
		t.Fatal(err)
	}
	if d := p.Tests[0].unit("TestA").decide(); d.Outcome != policy.Warns || !d.AwaitsReal {
		t.Errorf("got %+v, want a warning that awaits real Go", d)
	}
}

func TestLimitHidesNoFailureThatNeedsARareKind(t *testing.T) {
	for kind, want := range map[vary.Kind]policy.Outcome{vary.ReusedPort: policy.Fails, vary.Stall: policy.NotSimulated} {
		r := &run{Options: Options{With: []vary.Kind{kind}, Progress: func(string) {}}}
		r.simulatorOf = func(*Package, recipe, string) simulator {
			return fakeSimulator(func(t sim.PlainTrial) sim.PlainRun {
				failure := sim.PlainFailure{Test: "TestA", How: sim.Check, Callers: []stack.Frame{{Function: "p.TestA", File: "a_test.go", Line: 9}}}
				if t.Plan.Vary[kind] > 0 {
					failure.Callers[0].Line = 5
				}
				return sim.PlainRun{
					Log:      &transcript.Test{Acts: []transcript.Act{{Subtest: &transcript.Test{Name: "TestA", Verdict: transcript.Fail}}}},
					Failures: []sim.PlainFailure{failure}, Limits: []job.Limit{{Test: "TestA", Request: "netlink"}},
				}
			})
		}
		p := &Package{Simulation: Simulation{Tests: []*Test{{Name: "TestA"}}}}
		s := r.newSearch(p, p.Tests[0])
		if err := cmp.Or(s.advance(t.Context(), 5, time.Time{}, 1), s.conclude(t.Context())); err != nil {
			t.Fatal(err)
		}
		if d := p.Tests[0].unit("TestA").decide(); d.Outcome != want {
			t.Errorf("%s: got %+v, want %v", kind, d, want)
		}
	}
}

func TestBusyMachineProvesWhatAFailureNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &run{Options: Options{With: []vary.Kind{vary.ReusedPort}, Progress: func(string) {}}}
		r.simulatorOf = func(*Package, recipe, string) simulator {
			return fakeSimulator(func(t sim.PlainTrial) sim.PlainRun {
				time.Sleep(time.Second)
				log := &transcript.Test{Name: "TestA", Verdict: transcript.Pass}
				run := sim.PlainRun{Log: &transcript.Test{Acts: []transcript.Act{{Subtest: log}}}, CPU: 50 * time.Millisecond}
				if run.Facts.Fingerprint = "1"; t.Plan.Vary[vary.ReusedPort] > 0 {
					log.Verdict, run.Failures = transcript.Fail, []sim.PlainFailure{{Test: "TestA", How: sim.Check}}
				}
				return run
			})
		}
		p := &Package{Simulation: Simulation{Tests: []*Test{{Name: "TestA"}}}}
		s := r.newSearch(p, p.Tests[0])
		if err := s.advance(t.Context(), 5, time.Time{}, 1); err != nil {
			t.Fatal(err)
		}
		if causes := s.record("TestA").cases[0].finding.Text.Causes; !slices.Equal(causes, []string{"it needs a port that is handed out again"}) {
			t.Errorf("got %q", causes)
		}
	})
}
