package suite

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/policy"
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
	_, d := searchFake(t, 5, []vary.Kind{vary.Stall}, func(t sim.PlainTrial) sim.PlainRun { return fakeRun(t.Plan.Vary[vary.Stall] == 0) })
	if d.Outcome != policy.Warns || !d.AwaitsReal {
		t.Errorf("got %+v, want a warning that awaits real Go", d)
	}
}

func TestLimitHidesNoFailureThatNeedsARareKind(t *testing.T) {
	for kind, want := range map[vary.Kind]policy.Outcome{vary.ReusedPort: policy.Fails, vary.Stall: policy.NotSimulated} {
		_, d := searchFake(t, 5, []vary.Kind{kind}, func(t sim.PlainTrial) sim.PlainRun {
			at := stack.Frame{Function: "p.TestA", File: "a_test.go", Line: 9}
			if t.Plan.Vary[kind] > 0 {
				at.Line = 5
			}
			run := fakeRun(true)
			run.Failures[0].Callers, run.Limits = []stack.Frame{at}, []job.Limit{{Test: "TestA", Request: "netlink"}}
			return run
		})
		if d.Outcome != want {
			t.Errorf("%s: got %+v, want %v", kind, d, want)
		}
	}
}

func TestBusyMachineProvesWhatAFailureNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := searchFake(t, 5, []vary.Kind{vary.ReusedPort}, func(t sim.PlainTrial) sim.PlainRun {
			time.Sleep(time.Second)
			run := fakeRun(t.Plan.Vary[vary.ReusedPort] > 0)
			run.CPU, run.Facts.Fingerprint = 50*time.Millisecond, "1"
			return run
		})
		if causes := s.record("TestA").cases[0].finding.Text.Causes; !slices.Equal(causes, []string{"it needs a port that is handed out again"}) {
			t.Errorf("got %q", causes)
		}
	})
}
