package campaign

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/searchtest"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/cause"
)

// This file has what the tests share. They run in the fake time of package synctest, and start no node.

// A bug returns the failure that a plan causes, or "".
type bug func(faultplan.Plan) string

func noBug(faultplan.Plan) string  { return "" }
func always(faultplan.Plan) string { return "broken" }

// after returns a bug that needs one kind of fault.
func after(kind string) bug {
	return func(p faultplan.Plan) string {
		if slices.ContainsFunc(p.Steps, func(s faultplan.Step) bool { return s.Kind == kind }) {
			return "lost after " + kind
		}
		return ""
	}
}

func planOf(kinds ...string) faultplan.Plan {
	p := faultplan.Plan{Seed: 1}
	for _, kind := range kinds {
		step := faultplan.Step{Kind: kind, Nodes: []faultplan.Target{"node-1"}}
		if kind == fault.Reset {
			step.Peers = []faultplan.Target{"node-2"}
		}
		p.Steps = append(p.Steps, step)
	}
	return p
}

// drawn are the steps of successive new trials, in a cycle.
var drawn = [][]string{{fault.Reset}, {fault.Reset, fault.Reset}, {fault.Reset, fault.Kill, fault.Reset}, {fault.Pause, fault.Reset}}

// systemWith returns a system in which every step hits.
func systemWith(b bug) *searchtest.System {
	trials := 0
	return &searchtest.System{Behave: func(spec trial.Spec, _ *rand.Rand, _ int) (r trial.Result) {
		plan := spec.Plan
		if !spec.Replay {
			plan.Steps = planOf(drawn[trials%len(drawn)]...).Steps
			trials++
		}
		if text := b(plan); text != "" {
			r = searchtest.Failure(finding.New(finding.Violation, text), text)
		}
		r.Plan, r.Hits = plan, make(map[string]int64)
		for _, step := range plan.Steps {
			r.Hits[step.Kind]++
		}
		return r
	}}
}

func realBackend(s *searchtest.System) Backend { return Backend{Run: s.Runner(1), Parallel: 1} }

// simulatedBackend returns a simulation of one system, whose real processes are another.
func simulatedBackend(model, real *searchtest.System) Backend {
	run := model.Runner(1)
	return Backend{Parallel: 1, Simulator: fakeSimulator{}, Real: new(realBackend(real)),
		Run: func(ctx context.Context, spec trial.Spec, enter func(trial.Phase)) trial.Result {
			r := run(ctx, spec, enter)
			r.Simulation.Fingerprint = fmt.Sprint(r.Plan.Seed, "-", spec.Try)
			return r
		}}
}

type fakeSimulator struct{}

func (fakeSimulator) Sites(context.Context, faultplan.Plan) []string { return nil }

func (fakeSimulator) Explain(context.Context, trial.Spec, func(trial.Result) (trial.Failure, bool), bool) *cause.Cause {
	return nil
}

func (fakeSimulator) Inevitable(context.Context, trial.Result, judge.Judgment) (time.Time, error) {
	return time.Time{}, errors.New("the fake system has no artifacts")
}

// searchIn returns a search for an hour, in a package of its own.
func searchIn(t *testing.T) Test {
	return Test{Corpus: corpus.Corpus{Base: t.TempDir(), Dir: corpus.Dir("TestX")}, Seed: 1, For: time.Hour, Shrink: 10 * time.Minute}
}

// put saves a plan for a failure, with a mark if known is set.
func put(t *testing.T, test Test, name string, p faultplan.Plan, failure, known string) {
	t.Helper()
	file := faultplan.File{Plan: p, Tries: 3, Repeats: "5 of 5", Failure: failure, Identity: finding.New(finding.Violation, failure).Identity, Known: known}
	if err := file.Write(filepath.Join(test.Corpus.Base, test.Corpus.Dir, name+".json")); err != nil {
		t.Fatal(err)
	}
}

// begin returns a campaign that has replayed all saved plans, and their results.
func begin(t *testing.T, test Test, b Backend) (c *Campaign, replays []Result) {
	t.Helper()
	c = New(test, b)
	plans, err := c.Plans()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range plans {
		replays = append(replays, c.Replay(t.Context(), p))
	}
	return c, replays
}

// savedFailures returns the failure of each file in a test's directory, sorted.
func savedFailures(t *testing.T, test Test) (failures []string) {
	t.Helper()
	dir := filepath.Join(test.Corpus.Base, test.Corpus.Dir)
	files, _ := os.ReadDir(dir) // which need not exist
	for _, f := range files {
		file, err := faultplan.Read(os.DirFS(dir), f.Name())
		if err != nil {
			t.Fatal(err)
		}
		failures = append(failures, file.Failure)
	}
	slices.Sort(failures)
	return failures
}

func want(t *testing.T, what string, got any, want string) {
	t.Helper()
	if got := fmt.Sprint(got); got != want {
		t.Errorf("%s: got %s, want %s", what, got, want)
	}
}
