package explore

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

	"github.com/distkit/dist/internal/excuse"
	"github.com/distkit/dist/internal/fault/faultplan"
)

// A simulation stands in for real processes. It runs in the fake time of package synctest.
type simulation struct {
	// judge gives a trial's outcome. load is how many trials were running when it began.
	judge func(sp spec, r *rand.Rand, load int) outcome

	mu            sync.Mutex
	running, most int
	specs         []spec
}

const simulatedTrial = 4 * time.Second // as on a Raft store, give or take a second

func (m *simulation) searcher(seed uint64, parallel int) *searcher {
	return &searcher{parallel: parallel, run: func(ctx context.Context, sp spec) outcome {
		var n uint64
		fmt.Sscanf(sp.name, "trial-%d", &n)
		r := rand.New(rand.NewPCG(seed, n))
		time.Sleep(time.Duration(n)) // orders the trials that start together
		m.mu.Lock()
		m.running++
		m.most, m.specs = max(m.most, m.running), append(m.specs, sp)
		m.mu.Unlock()
		time.Sleep(time.Millisecond)
		m.mu.Lock()
		o := m.judge(sp, r, m.running)
		m.mu.Unlock()
		if o.plan.Steps == nil { // or judge has drawn some
			o.plan = sp.plan
		}
		select {
		case <-time.After(simulatedTrial - time.Second + time.Duration(r.Int64N(int64(2*time.Second)))):
		case <-ctx.Done():
			o.judgment = judgment{verdict: canceled}
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.running--
		return o
	}}
}

func always(o outcome) func(spec, *rand.Rand, int) outcome {
	return func(spec, *rand.Rand, int) outcome { return o }
}

var simulatedTimeout = outcome{judgment: judgment{verdict: failed, timedOut: true, signature: "liveness", failure: "no progress"}}

func (m *simulation) find(t *testing.T, seed uint64, budget time.Duration) (r tally, s *searcher, took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		s = m.searcher(seed, 6)
		s.find(t.Context(), &r, seed, began.Add(budget))
		took = time.Since(began)
	})
	if m.running != 0 {
		t.Errorf("%d trials outlive the search", m.running)
	}
	return r, s, took
}

func doubt(r *tally) string {
	_, reason := r.judge(series{})
	return reason
}

func TestSearchUsesItsTime(t *testing.T) {
	seeds := make(map[uint64]bool)
	for seed := uint64(1); seed <= 2; seed++ {
		m := simulation{judge: always(outcome{operations: 10})}
		r, _, took := m.find(t, seed, time.Minute)
		if r.end != nil || doubt(&r) != "" || r.trials() < 80 || r.operations != 10*r.trials() || m.most != 6 {
			t.Errorf("%s, %d at once; ended by %v, doubt %q", r.counts(), m.most, r.end, doubt(&r))
		}
		if took < time.Minute || took > time.Minute+2*simulatedTrial {
			t.Errorf("took %v, want a minute and the end of the running trials", took)
		}
		if m.specs[0].plan.Seed != seed {
			t.Errorf("the first trial has seed %d, want %d", m.specs[0].plan.Seed, seed)
		}
		for _, sp := range m.specs {
			if seeds[sp.plan.Seed] {
				t.Errorf("two trials have seed %d", sp.plan.Seed)
			}
			seeds[sp.plan.Seed] = true
		}
	}
	m := simulation{judge: always(outcome{})}
	if r, _, _ := m.find(t, 1, 0); r.trials() != 1 {
		t.Errorf("without time: %s, want one trial", r.counts())
	}
}

func TestSearchEnds(t *testing.T) {
	chance := func(p float64, o outcome) func(spec, *rand.Rand, int) outcome {
		return func(_ spec, r *rand.Rand, _ int) outcome {
			if r.Float64() < p {
				return o
			}
			return outcome{}
		}
	}
	underLoad := func(limit int) func(spec, *rand.Rand, int) outcome {
		return func(_ spec, _ *rand.Rand, load int) outcome {
			if load > limit {
				return simulatedTimeout
			}
			return outcome{}
		}
	}
	for _, test := range []struct {
		name     string
		judge    func(spec, *rand.Rand, int) outcome
		end      verdict
		doubt    string
		early    bool
		parallel int
	}{
		{"failure", chance(0.1, outcome{judgment: judgment{verdict: failed}}), failed, "", true, 6},
		{"unusable", chance(0.1, outcome{judgment: judgment{verdict: unusable}}), unusable, "", true, 6},
		{"few unknown", chance(0.3, outcome{judgment: judgment{verdict: unknown}}), passed, "", false, 6},
		{"most unknown", chance(0.7, outcome{judgment: judgment{verdict: unknown}}), passed, "most verdicts are unknown", false, 6},
		{"all unknown", always(outcome{judgment: judgment{verdict: unknown}}), passed, "no trial reached a verdict", true, 6},
		{"timeout alone", always(simulatedTimeout), failed, "", true, 6},
		{"timeout by load", underLoad(3), passed, "", false, 3},
		{"starved by load", func(_ spec, _ *rand.Rand, load int) (o outcome) {
			if load > 3 {
				o.verdict, o.excuse = unknown, excuse.Starved
			}
			return o
		}, passed, "", false, 3},
		{"timeout by any load", underLoad(1), passed, "", false, 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := simulation{judge: test.judge}
			r, s, took := m.find(t, 1, 5*time.Minute)
			end, reason := passed, doubt(&r)
			if r.end != nil {
				end, reason = r.end.verdict, ""
			}
			if end != test.end || reason != test.doubt || took < 5*time.Minute != test.early || s.parallel != test.parallel {
				t.Errorf("%v after %v with doubt %q, %d at once; %s", end, took, reason, s.parallel, r.counts())
			}
		})
	}
}

func TestRerunThatIsCutOffDecidesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := simulation{judge: func(sp spec, _ *rand.Rand, _ int) (o outcome) {
			if sp.name == "trial-3" {
				return simulatedTimeout
			}
			return o
		}}
		ctx, cancel := context.WithTimeout(t.Context(), 2*simulatedTrial)
		defer cancel()
		s, run := m.searcher(1, 6), m.searcher(1, 6).run
		s.run = func(ctx context.Context, sp spec) outcome {
			if sp.replay {
				<-ctx.Done()
			}
			return run(ctx, sp)
		}
		var r tally
		if s.find(ctx, &r, 1, time.Now().Add(time.Second)); r.verdicts[passed] == 0 || !strings.Contains(doubt(&r), "its rerun was cut off") {
			t.Errorf("%s, with the doubt %q", r.counts(), doubt(&r))
		}
	})
}

// A deadlock must not be excused by the load that the search itself makes.
func TestSlowTrialGetsTheMachine(t *testing.T) {
	for _, overloaded := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			m := simulation{judge: always(outcome{took: simulatedTrial})}
			s, run, beside := m.searcher(1, 6), m.searcher(1, 6).run, 0
			s.overloaded = func() bool { return overloaded }
			s.run = func(ctx context.Context, sp spec) outcome {
				if sp.name != "trial-9" {
					return run(ctx, sp)
				}
				time.Sleep(25 * time.Second)
				m.mu.Lock()
				defer m.mu.Unlock()
				beside = m.running
				return outcome{}
			}
			var r tally
			if s.find(t.Context(), &r, 1, time.Now().Add(time.Minute)); (beside == 0) != overloaded || r.trials() < 40 {
				t.Errorf("overloaded: %t; %d trials ran beside the slow one, and %d in all", overloaded, beside, r.trials())
			}
		})
	}
}

func TestSearchKeepsFewArtifacts(t *testing.T) {
	dir := t.TempDir()
	m := simulation{judge: func(sp spec, r *rand.Rand, load int) (o outcome) {
		if load > 1 && r.IntN(10) == 0 {
			o = simulatedTimeout
			o.artifacts, _ = os.MkdirTemp(dir, "")
		}
		return o
	}}
	r, _, _ := m.find(t, 1, 10*time.Minute)
	if kept, _ := os.ReadDir(dir); r.excuses[excuse.Unrepeated] < 10 || len(kept) != 1 || !strings.Contains(r.details(), kept[0].Name()) {
		t.Errorf("%d timeouts left %d directories, want the one that the summary names:%s", r.excuses[excuse.Unrepeated], len(kept), r.details())
	}
}

func TestReplayTries(t *testing.T) {
	nth := func(n string) func(spec, *rand.Rand, int) outcome {
		return func(sp spec, _ *rand.Rand, _ int) (o outcome) {
			if sp.name == "trial-"+n {
				o.verdict = failed
			}
			return o
		}
	}
	for _, test := range []struct {
		name  string
		judge func(spec, *rand.Rand, int) outcome
		fails bool
	}{
		{"at the last try", nth("10"), true},
		{"after the last try", nth("11"), false},
		{"timeout alone", always(simulatedTimeout), true},
		{"timeout by load", func(_ spec, _ *rand.Rand, load int) outcome {
			if load > 1 {
				return simulatedTimeout
			}
			return outcome{}
		}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var r tally
			(&simulation{judge: test.judge}).searcher(1, 6).replay(t.Context(), &r, faultplan.Plan{Seed: 1}, 10)
			if fails := r.end != nil || doubt(&r) != ""; fails != test.fails {
				t.Errorf("%s: fails: %v; %s", test.name, fails, r.counts())
			}
		})
	}
}

func TestCoverageDetails(t *testing.T) {
	var c coverage
	c.add(outcome{
		plan: faultplan.Plan{Steps: []faultplan.Step{{Kind: "kill-at"}}}, operations: 5, leftOut: []string{"power-off (no FUSE)"},
		hits: map[string]int64{"kill": 2, "cut": 0, "sever": 0, "loss": -1}, sometimes: map[string]bool{"a": true, "b": false, "c": false},
		reached: map[string]bool{"node-1": true, "node-2": false},
	})
	c.add(outcome{
		judgment: judgment{verdict: unknown, excuse: excuse.Undecided, failure: "out of time\nat key 3"}, operations: 2, leftOut: []string{"power-off (no FUSE)"},
		hits: map[string]int64{"kill": 1, "cut": 4}, sometimes: map[string]bool{"a": false, "b": true},
		reached: map[string]bool{"node-1": false, "node-2": false},
	})
	want := `2 trials (1 unknown), 7 operations
hits: cut 4, kill 3, loss (not counted)
never hit: kill-at, sever
never answered a client: node-2
left out of some or all trials: power-off (no FUSE)
Sometimes assertions: 2 of 3 held
  never held: c
excused: 1 trial could not be checked
  the first: out of time`
	if got := c.counts() + c.details(); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
	c.add(outcome{judgment: judgment{verdict: unknown, excuse: excuse.Undecided}})
	if got := c.details(); !strings.HasSuffix(got, "the first: out of time\n    at key 3") {
		t.Errorf("most verdicts are unknown, and the summary lacks the whole reason:%s", got)
	}
}

// numberedPlan returns a plan whose step i targets node-i.
func numberedPlan(steps int) faultplan.Plan {
	p := faultplan.Plan{Seed: 7}
	for i := range steps {
		p.Steps = append(p.Steps, faultplan.Step{
			Kind: "kill", Nodes: []faultplan.Target{faultplan.Target(fmt.Sprint("node-", i))},
			At: faultplan.Duration(i) * 200e6, For: 500e6,
		})
	}
	return p
}

func hasSteps(p faultplan.Plan, numbers ...int) bool {
	for _, i := range numbers {
		if !slices.ContainsFunc(p.Steps, func(s faultplan.Step) bool { return string(s.Nodes[0]) == fmt.Sprint("node-", i) }) {
			return false
		}
	}
	return true
}

func TestSearchEndsBeforeItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const took = 7 * time.Second
		s := &searcher{parallel: 3, run: func(ctx context.Context, _ spec) outcome {
			select {
			case <-time.After(took):
				return outcome{took: took}
			case <-ctx.Done():
				return outcome{judgment: judgment{verdict: canceled}}
			}
		}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var r tally
		if s.find(ctx, &r, 1, time.Now().Add(time.Hour)); r.trials() != 18 || r.excuses[excuse.CutOff] != 0 {
			t.Errorf("want six rounds of three trials, and none cut off: %s%s", r.counts(), r.details())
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
			var progress []string
			s := &searcher{parallel: 1, most: 8, overloaded: func() bool { return add(0) > test.tolerated }, progress: func(stalled string) { progress = append(progress, stalled) }}
			s.run = func(_ context.Context, sp spec) outcome {
				defer add(-1)
				sp.tracker.enter(awaitingService)
				time.Sleep(test.start * time.Duration(add(1)))
				sp.tracker.enter(injecting)
				time.Sleep(test.start * 20)
				return outcome{}
			}
			s.find(t.Context(), new(tally), 1, time.Now().Add(1000*test.start))
			if most < test.from || most > test.to {
				t.Errorf("%s: up to %d trials at once, want %d to %d", test.name, most, test.from, test.to)
			}
			if want := "; running: 1 waiting for the first acknowledged write"; test.start > progressEvery && progress[0] != want {
				t.Errorf("%s: the first progress is %q, want %q", test.name, progress[0], want)
			}
		})
	}
}

func TestWaitsFollowTheSystem(t *testing.T) {
	var x executor
	for _, step := range []struct{ observed, want time.Duration }{{time.Millisecond, time.Second}, {3 * time.Second, 3 * time.Second}, {time.Second, 3 * time.Second}, {time.Hour, 10 * time.Second}} {
		if x.observe(step.observed); x.paced(time.Second) != step.want {
			t.Errorf("after %v, a second becomes %v, want %v", step.observed, x.paced(time.Second), step.want)
		}
	}
}
