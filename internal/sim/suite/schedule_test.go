package suite

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/text/transcript"
)

func TestHeavyTestLeavesTimeForTheOthers(t *testing.T) {
	for _, heavy := range []time.Duration{5 * time.Second, 2 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			lengths := map[string]time.Duration{"TestHeavy": heavy, "TestLight": time.Second / 10}
			r := &run{Options: Options{For: time.Minute, Parallel: 1}, slots: make(chan struct{}, 1)}
			r.simulatorOf = func(_ *Package, c recipe, _ string) simulator {
				return fakeSimulator(func(sim.PlainTrial) sim.PlainRun {
					time.Sleep(lengths[c.top])
					log := &transcript.Test{Name: c.top, Verdict: transcript.Pass}
					return sim.PlainRun{Log: &transcript.Test{Acts: []transcript.Act{{Subtest: log}}}, CPU: lengths[c.top]}
				})
			}
			var packages []*Package
			for _, name := range []string{"TestHeavy", "TestLight"} {
				p := &Package{Simulation: Simulation{Tests: []*Test{{Name: name}}}}
				p.searches, packages = []*search{r.newSearch(p, p.Tests[0])}, append(packages, p)
				r.tests.Add(1)
			}
			r.schedule(t.Context(), packages, func(error) {}, func(*Package) {})
			if got := packages[1].Tests[0].Elapsed; got < 25*time.Second {
				t.Errorf("beside seeds of %v, the light test has had %v", heavy, got)
			}
		})
	}
}
