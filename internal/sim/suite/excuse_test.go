package suite

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/text/transcript"
)

// A fakeTrial is what a made-up test can tell of its trial. The test has one check, after a sleep that spans all pauses.
type fakeTrial struct {
	seed               uint64
	isOwnSchedule      bool // that of the seed
	yields, pauses     bool
	shortReads, splits bool
	slack              time.Duration // of its sleep
}

type fakeSimulator func(sim.PlainTrial) sim.PlainRun

func (f fakeSimulator) RunPlain(_ context.Context, t sim.PlainTrial) (sim.PlainRun, error) {
	return f(t), nil
}
func (fakeSimulator) ExplainPlain(context.Context, sim.PlainTrial, sim.PlainFailure, bool) *cause.Cause {
	return nil
}

// searchFake runs the whole search of TestA, a made-up test, with so many seeds.
func searchFake(t *testing.T, seeds int, with []vary.Kind, fake fakeSimulator) (*search, policy.Decision) {
	t.Helper()
	r := &run{Options: Options{With: with, Progress: func(string) {}}}
	r.simulatorOf = func(*Package, recipe, string) simulator { return fake }
	p := &Package{Simulation: Simulation{Tests: []*Test{{Name: "TestA"}}}}
	s := r.newSearch(p, p.Tests[0])
	if err := s.advance(t.Context(), seeds, time.Time{}, 1); err != nil {
		t.Fatal(err)
	} else if err := s.conclude(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s, p.Tests[0].unit("TestA").decide()
}

// fakeRun returns a run of TestA, whose one check may have failed.
func fakeRun(fails bool) sim.PlainRun {
	log := &transcript.Test{Name: "TestA", Verdict: transcript.Pass}
	run := sim.PlainRun{Log: &transcript.Test{Acts: []transcript.Act{{Subtest: log}}}}
	if fails {
		log.Verdict, run.Failures = transcript.Fail, []sim.PlainFailure{{Test: "TestA", How: sim.Check}}
	}
	return run
}

// outcomeOf searches a test that sleeps, with so many seeds.
func outcomeOf(t *testing.T, seeds int, fails func(fakeTrial) bool) policy.Outcome {
	_, d := searchFake(t, seeds, nil, func(t sim.PlainTrial) sim.PlainRun {
		f := fakeTrial{seed: t.Plan.Seed, isOwnSchedule: t.Plan.Schedule == 0, yields: t.Plan.Vary[vary.Yield] > 0, shortReads: t.Plan.Vary[vary.ShortRead] > 0}
		f.pauses, f.splits = f.yields && !slices.Contains(t.Without, vary.Pause), f.shortReads && !slices.Contains(t.Without, vary.SplitWrite)
		var spans []job.Span
		if t.Timing != nil && f.pauses {
			f.slack, spans = t.Timing.Slack, []job.Span{{Place: "a_test.go:1", Paused: time.Millisecond}}
		}
		run := fakeRun(fails(f))
		run.Spans = spans
		return run
	})
	return d.Outcome
}

func TestExcusesNeedEvidence(t *testing.T) {
	const first, later = 168395486637038, 86142751280626 // of the five usual seeds; both have yields, and the first short reads
	isSlow := func(f fakeTrial) bool { return f.pauses && f.slack < time.Millisecond }
	for name, test := range map[string]struct {
		fails func(fakeTrial) bool
		want  policy.Outcome
	}{
		"a sleep that is too short":  {isSlow, policy.Warns},
		"one that ties with a pause": {func(f fakeTrial) bool { return f.pauses && f.slack <= 0 }, policy.Warns},
		"a lease":                    {func(f fakeTrial) bool { return f.pauses }, policy.Fails},
		"luck, which any change undoes": {func(f fakeTrial) bool {
			return f.seed == first && f.isOwnSchedule && f.pauses && f.slack == 0
		}, policy.Fails},
		"another order would do too": {func(f fakeTrial) bool { return isSlow(f) || f.yields && !f.pauses && !f.isOwnSchedule }, policy.Fails},
		"a lease at the same line":   {func(f fakeTrial) bool { return isSlow(f) || f.pauses && f.seed == later }, policy.Fails},

		"a small write that is split": {func(f fakeTrial) bool { return f.splits }, policy.Warns},
		"a rarer cut would do too":    {func(f fakeTrial) bool { return f.splits || f.shortReads && !f.isOwnSchedule }, policy.Fails},
		"luck, with a short read":     {func(f fakeTrial) bool { return f.seed == first && f.isOwnSchedule && f.splits }, policy.Fails},
	} {
		if got := outcomeOf(t, 5, test.fails); got != test.want {
			t.Errorf("%s: got the outcome %d, want %d", name, got, test.want)
		}
	}
}
