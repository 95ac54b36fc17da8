package suite

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/setting"
)

func TestHeavyTestLeavesTimeForTheOthers(t *testing.T) {
	for _, heavy := range []time.Duration{5 * time.Second, 2 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			lengths := map[string]time.Duration{"TestHeavy": heavy, "TestLight": time.Second / 10}
			r := newRun(Options{Values: setting.Values{For: time.Minute, Parallel: 1}})
			r.simulatorOf = func(_ *Package, c trialConfig) simulator {
				return fakeSimulator(func(trial.Spec) (bool, time.Duration) {
					time.Sleep(lengths[c.top])
					return false, lengths[c.top]
				})
			}
			deadline := time.Now().Add(r.For)
			var packages []*Package
			for _, name := range []string{"TestHeavy", "TestLight"} {
				p := &Package{Simulation: Simulation{Tests: []*Test{{Name: name}}}}
				p.searches, packages = []*search{r.newSearch(p, p.Tests[0])}, append(packages, p)
				r.tests.Add(1)
				r.firstSeeds(t.Context(), p)
			}
			r.hunt(t.Context(), packages, deadline)
			if got := packages[1].Tests[0].Elapsed; got < 25*time.Second {
				t.Errorf("beside seeds of %v, the light test has had %v", heavy, got)
			}
		})
	}
}

func TestSeedsAreNotSpentOnAnEmptyParent(t *testing.T) {
	for name, c := range map[string]struct {
		simulated []string
		want      int
	}{
		"no subtest is simulated": {[]string{"TestA", "TestA/db"}, 0},
		"one subtest is":          {[]string{"TestA", "TestA/db", "TestA/memory"}, 1},
	} {
		p := &Package{Simulation: Simulation{Tests: []*Test{{Name: "TestA"}}}}
		r := newRun(Options{Real: true})
		r.simulatorOf = func(*Package, trialConfig) simulator { return nil }
		s := r.newSearch(p, p.Tests[0])
		for _, part := range c.simulated {
			s.tally(part)
		}
		s.tally("TestA/db/read").stopped = new(attempt)
		s.tally("TestA/db/timeout").failures = []*Failure{{Evidence: policy.Failure{Denial: "the address", InCalm: true, HasPassed: true}}}
		p.searches = []*search{s}
		if got := len(p.worthHunting()); got != c.want {
			t.Errorf("%s: %d searches go on, want %d", name, got, c.want)
		}
	}
}
