package suite

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
)

// A weighedSimulator gives all trials the same efforts, and keeps their plans.
type weighedSimulator struct {
	fakeSimulator
	efforts facts.Efforts

	mu     sync.Mutex
	trials []trial.Spec
}

func (w *weighedSimulator) RunTests(ctx context.Context, t trial.Spec) (trial.Result, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.trials = append(w.trials, t)
	run, err := w.fakeSimulator.RunTests(ctx, t)
	if run.Efforts = w.efforts; t.MayRestore {
		run.Service = facts.Served
	}
	return run, err
}

// search gives TestA its seeds, so many at once.
func (w *weighedSimulator) search(t *testing.T, o Options, width int) *search {
	o.Parallel, o.Progress = width, func(string) {}
	r, p := newRun(o), &Package{Simulation: Simulation{Tests: []*Test{{Name: "TestA"}}}}
	r.simulatorOf = func(*Package, trialConfig) simulator { return w }
	s := r.newSearch(p, p.Tests[0])
	p.searches = []*search{s}
	if err := s.advance(t.Context(), s.firstSeeds(), time.Time{}); err != nil {
		t.Fatal(err)
	}
	return s
}

func (w *weighedSimulator) seeds() (seeds []uint64) {
	for _, t := range w.trials {
		seeds = append(seeds, t.Plan.Seed)
	}
	slices.Sort(seeds)
	return seeds
}

func passing(setUp, tests, cpu time.Duration, varies bool) *weighedSimulator {
	return &weighedSimulator{
		fakeSimulator: func(trial.Spec) (bool, time.Duration) { return false, cpu },
		efforts:       facts.Efforts{SetUp: facts.Effort{Work: setUp}, Tests: facts.Effort{Work: tests}, SetUpVaries: varies},
	}
}

func TestSeedsGoByWork(t *testing.T) {
	const ms = time.Millisecond
	named, counted := Options{Selection: sim.Selection{Run: "A"}}, Options{Count: 9}
	for name, test := range map[string]struct {
		Options
		setUp, tests  time.Duration
		varies        bool
		seeds, setUps int // the latter are those that are shared
	}{
		"a tiny test":                     {Options{}, 0, 0, false, everyTest.seeds, 0},
		"a heavy one":                     {Options{}, 0, 100 * ms, false, 7, 0},
		"one between":                     {Options{}, 0, 5 * ms, false, 14, 0},
		"a named one":                     {named, 0, 18500 * time.Microsecond, false, 107, 0}, // with its survey
		"-count":                          {counted, 0, 10 * ms, false, 45, 0},
		"a costly set-up":                 {counted, 100 * ms, 0, false, 45, 1},
		"a costly set-up that varies":     {counted, 100 * ms, 10 * ms, true, 45, 5},
		"a cheap set-up that varies":      {counted, 5 * ms, 0, true, 45, 0},
		"a costly set-up, without -count": {Options{}, 100 * ms, 0, false, everyTest.seeds, 1},
	} {
		idle := passing(test.setUp, test.tests, test.tests, test.varies)
		idle.search(t, test.Options, 1)
		setUps := make(map[uint64]bool)
		for n, spec := range idle.trials {
			if seed := spec.Plan.Seed; sim.IsShared(seed) {
				setUps[seed/sim.SeedsPerSetUp] = true
			}
			if isUsual := n < 5; isUsual && sim.IsShared(spec.Plan.Seed) || !isUsual && !spec.ListsAims && spec.Plan.Vary[vary.Yield] == 0 {
				t.Errorf("%s: the trial %d is %+v", name, n, spec)
			}
		}
		if len(idle.trials) != test.seeds || len(setUps) != test.setUps {
			t.Errorf("%s: got %d seeds and %d shared set-ups, want %d and %d", name, len(idle.trials), len(setUps), test.seeds, test.setUps)
		}
		busy := passing(test.setUp, test.tests, 3*test.tests, test.varies)
		if busy.search(t, test.Options, 8); !slices.Equal(busy.seeds(), idle.seeds()) {
			t.Errorf("%s: a slow machine with more cores has other seeds", name)
		}
	}
}

func TestNoVerdictRestsOnARestoredProcess(t *testing.T) {
	w := &weighedSimulator{fakeSimulator: func(t trial.Spec) (bool, time.Duration) { return t.MayRestore, 0 }}
	if s := w.search(t, Options{}, 2); s.failures != nil || !slices.ContainsFunc(w.trials, func(t trial.Spec) bool { return t.MayRestore }) {
		t.Errorf("got the failures %v from %+v", s.failures, w.trials)
	}
}

func TestLargeHeapsStayInNewProcesses(t *testing.T) {
	w := passing(0, 0, 0, false)
	w.efforts.Tests.Allocated = 2 * restorable
	if w.search(t, Options{}, 1); slices.ContainsFunc(w.trials, func(t trial.Spec) bool { return t.MayRestore }) {
		t.Errorf("got %+v", w.trials)
	}
}
