package suite

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/setting"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/text/transcript"
)

// repeated repeats some tests of one package for a virtual minute, on two cores. In a run, each takes its time and has its verdict.
func repeated(t *testing.T, lengths map[string]time.Duration, passes func(name string, names []string) bool) *Package {
	p, isRunning := &Package{built: &sim.Package{SuitePackage: new(simbuild.SuitePackage)}}, false
	runner := func(_ context.Context, o realOrder) (*transcript.Package, error) {
		if isRunning {
			t.Error("two processes of one package")
		}
		isRunning = true
		ran := &transcript.Package{Verdict: transcript.Pass, HasEnded: true}
		names := slices.DeleteFunc([]string{"TestA", "TestB"}, func(name string) bool { return o.run != "" && !strings.Contains(o.run, name) })
		for _, name := range names {
			time.Sleep(lengths[name])
			log := &transcript.Test{Name: name, HasBegun: true, Verdict: transcript.Pass}
			if ran.Tests = append(ran.Tests, log); !passes(name, names) {
				log.Verdict, ran.Verdict = transcript.Fail, transcript.Fail
			}
		}
		isRunning = false
		return ran, nil
	}
	synctest.Test(t, func(t *testing.T) {
		var all []*repeater
		r := &run{Options: Options{Values: setting.Values{Parallel: 2, Without: []vary.Kind{vary.Pause}}, Progress: func(string) {}}}
		builds := &realBuilds{of: r, pkg: p, plain: func() (realRunner, error) { return runner, nil }}
		for _, name := range []string{"TestA", "TestB"} {
			test := &Test{Name: name}
			p.Tests, all = append(p.Tests, test), append(all, r.newRepeater(builds, test, lengths[name]))
		}
		deadline := time.Now().Add(time.Minute)
		if err := r.repeat(t.Context(), all, deadline); err != nil || time.Now().After(deadline) {
			t.Errorf("got %v, %v after the deadline", err, time.Since(deadline))
		}
	})
	return p
}

func TestRepetitionsShareTheTimeByCost(t *testing.T) {
	p := repeated(t, map[string]time.Duration{"TestA": 14 * time.Second, "TestB": time.Second / 10}, func(string, []string) bool { return true })
	if heavy, light := p.Tests[0].Repetitions, p.Tests[1].Repetitions; heavy != 2 || light < 300 {
		t.Errorf("the heavy test has run %d times, and the light one %d times", heavy, light)
	}
}

func TestRepetitionsKeepWhatATestNeeds(t *testing.T) {
	lengths, inCompany := map[string]time.Duration{"TestA": time.Second, "TestB": time.Second}, 0
	p := repeated(t, lengths, func(name string, names []string) bool {
		if name == "TestB" && slices.Contains(names, "TestA") {
			inCompany++
			return inCompany != 4
		}
		return name == "TestA"
	})
	if got := p.real.failures; len(got) != 1 || got[0].Test != "TestB" || inCompany < 4 {
		t.Errorf("got %+v, after %d runs with the other test", got, inCompany)
	}
}

// The test takes a name from the second in which it begins. The machine stalls in the first run that collides, and in the three after it.
func TestHasteIsNoFlakeOnABusyMachine(t *testing.T) {
	const quick = time.Second / 10
	var taken int64
	stalled := 0
	p := repeated(t, map[string]time.Duration{"TestA": quick, "TestB": time.Hour}, func(string, []string) bool {
		second := time.Now().Unix()
		collides := second == taken
		if taken = second; (collides || stalled > 0) && stalled < 4 {
			stalled++
			time.Sleep(3 * time.Second)
		}
		return !collides
	})
	if got := p.real.failures; got != nil || stalled < 4 {
		t.Errorf("got %+v, after %d stalls", got, stalled)
	}
}

func TestRealGoGetsALimitedShare(t *testing.T) {
	p := &Package{Simulation: Simulation{Tests: make([]*Test, 4)}} // without a search
	for searches, want := range map[int]float64{36: 0.1, 4: 0.5, 1: maxRealShare} {
		if got := newRun(Options{Real: true}).realShare([]*Package{p}, searches); got != want {
			t.Errorf("beside %d searches: got %v, want %v", searches, got, want)
		}
	}
}
