package sim

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/cause"
)

// This file finds the variations that a failure of test functions needs.

const (
	// variationsCPU is the time for that. A project can have many flaky tests.
	variationsCPU = 5 * time.Second
	// fewYields is how many yields explain a failure well enough.
	fewYields = 3
)

// A LeastVaried is a trial that varies as little as a failure allows.
type LeastVaried struct {
	trial.Spec
	Yielded []vary.Yielded
	Proven  []vary.Kind // without which it has passed
}

// A Shrinker shrinks trials of the same tests that have a failure.
type Shrinker struct {
	trial.Failure
	Rerun   func(context.Context, trial.Spec) (trial.Result, error)
	Explain func(context.Context, trial.Spec) *cause.Cause // see Simulator.Explain
}

// Shrink returns the least varied form of a trial whose run has had the failure, and its cause, which may be nil.
//
// Most failures need only a few yields of the schedule that they have. Other schedules cost ten times as many trials, so it tries
// them only if more is left.
func (s Shrinker) Shrink(ctx context.Context, t trial.Spec, run trial.Result) (LeastVaried, *cause.Cause) {
	least := LeastVaried{Spec: t, Yielded: run.Simulation.Yielded}
	for _, kind := range run.Simulation.Unused {
		least.Plan = least.Plan.Without(kind)
	}
	if t.Singles != nil { // it has been shrunk before
		least.Proven = slices.Collect(maps.Keys(least.Plan.Vary))
	}
	if t.Singles != nil || least.Plan.Vary == nil || IsCostlyHang(run) {
		return s.explained(ctx, least)
	}
	if alone, ok := s.withOnlyYields(ctx, least); ok {
		alone, why := s.explained(ctx, alone)
		if why != nil && why.IsMinimal && len(why.Yields) <= fewYields {
			return alone, why
		}
	}
	return s.explained(ctx, s.inAnySchedule(ctx, least, run))
}

// withOnlyYields removes all variations but yields and stalls, and reports whether the trial still fails.
func (s Shrinker) withOnlyYields(ctx context.Context, l LeastVaried) (_ LeastVaried, fails bool) {
	others := slices.DeleteFunc(l.Plan.Vary.Rows(), func(row vary.Row) bool { return row.Kind == vary.Yield || row.IsStall() })
	if len(others) == 0 {
		return l, true
	}
	for _, row := range others {
		l.Plan = l.Plan.Without(row.Kind)
	}
	run, err := s.Rerun(ctx, l.Spec)
	l.Yielded = run.Simulation.Yielded
	return l, err == nil && slices.ContainsFunc(run.Failures, s.Is)
}

// inAnySchedule removes the variations that the failure can do without in some schedule, with the shrinker of searches.
func (s Shrinker) inAnySchedule(ctx context.Context, least LeastVaried, run trial.Result) LeastVaried {
	// The shrinker sees only this failure, whatever else a trial has.
	resultOf := func(t trial.Spec, run trial.Result) trial.Result {
		r := trial.Result{Plan: t.Plan, Simulation: run.Simulation, Took: run.CPU}
		if slices.ContainsFunc(run.Failures, s.Is) {
			r.Failures = []trial.Failure{trial.NewFailure(finding.New(finding.Assertion, "it fails"), s.Text)}
		}
		return r
	}
	var cpu atomic.Int64 // so that a busy machine explains a failure as well as an idle one
	clock := func() time.Time { return time.Unix(0, cpu.Load()) }
	searcher := &search.Searcher{Parallel: 1, Runner: func(ctx context.Context, spec trial.Spec, _ func(trial.Phase)) trial.Result {
		calmer := least.Spec
		calmer.Plan = spec.Plan
		calmer.Plan.Schedule += uint64(spec.Try)
		run, err := s.Rerun(ctx, calmer)
		if err != nil {
			return trial.Result{Plan: calmer.Plan, Aborted: true}
		}
		cpu.Add(int64(run.CPU))
		return resultOf(calmer, run)
	}}
	first := resultOf(least.Spec, run)
	best := shrink.Variations(ctx, search.Stage{Searcher: searcher}, search.Outcome{Result: first, Judgment: judge.Trial(first, nil)}, variationsCPU, clock)
	least.Plan, least.Yielded, least.Proven = best.Plan, best.Yielded, best.Needs
	return least
}

// explained adds what the single yields of a trial show.
func (s Shrinker) explained(ctx context.Context, l LeastVaried) (LeastVaried, *cause.Cause) {
	why := s.Explain(ctx, l.Spec)
	if why == nil {
		return l, nil
	}
	if l.Yielded = why.Yielded; why.IsMinimal {
		l.Plan.Vary, l.Proven = l.Plan.Vary.ForYields(why.Yields), append(l.Proven, vary.Yield, vary.Stall)
	}
	return l, why
}
