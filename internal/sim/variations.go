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

// This file finds the variations that a failure of plain tests needs, with the shrinker of searches.

const (
	// variationsCPU is the time for that. A project can have many flaky tests.
	variationsCPU = 5 * time.Second
	// costlyHang is the CPU time of a hang that takes too long to repeat it many times.
	costlyHang = 2 * time.Second
)

// A LeastVaried is a trial that varies as little as a failure allows.
type LeastVaried struct {
	PlainTrial
	Yielded []vary.Yielded
	Proven  []vary.Kind // without which it has passed
}

// FewestVariations shrinks a trial whose run has had a failure. rerun runs the same tests.
func FewestVariations(ctx context.Context, t PlainTrial, run PlainRun, f Failure, rerun func(context.Context, PlainTrial) (PlainRun, error)) LeastVaried {
	least := LeastVaried{PlainTrial: t, Yielded: run.Facts.Yielded}
	for _, kind := range run.Facts.Unused {
		least.Plan = least.Plan.Without(kind)
	}
	if t.Singles != nil { // it has been shrunk before
		least.Proven = slices.Collect(maps.Keys(least.Plan.Vary))
	}
	if t.Singles != nil || least.Plan.Vary == nil || f.How.IsHang() && run.CPU > costlyHang {
		return least
	}
	// The shrinker sees only this failure, whatever else a trial has.
	resultOf := func(t PlainTrial, run PlainRun) trial.Result {
		r := trial.Result{Plan: t.Plan, Simulation: run.Facts, Took: run.CPU}
		if slices.ContainsFunc(run.Failures, func(other Failure) bool { return other.Test == f.Test && other.Origin() == f.Origin() }) {
			r.Failures = []trial.Failure{trial.NewFailure(finding.New(finding.Assertion, "it fails"), f.Text)}
		}
		return r
	}
	var cpu atomic.Int64 // so that a busy machine explains a failure as well as an idle one
	clock := func() time.Time { return time.Unix(0, cpu.Load()) }
	searcher := &search.Searcher{Parallel: 1, Runner: func(ctx context.Context, spec trial.Spec, _ func(trial.Phase)) trial.Result {
		calmer := t
		calmer.Plan = spec.Plan
		calmer.Plan.Schedule += uint64(spec.Try)
		run, err := rerun(ctx, calmer)
		if err != nil {
			return trial.Result{Plan: calmer.Plan, Aborted: true}
		}
		cpu.Add(int64(run.CPU))
		return resultOf(calmer, run)
	}}
	first := resultOf(least.PlainTrial, run)
	best := shrink.Variations(ctx, search.Stage{Searcher: searcher}, search.Outcome{Result: first, Judgment: judge.Trial(first, nil)}, variationsCPU, clock, func(shrink.Result) {})
	least.Plan, least.Yielded, least.Proven = best.Plan, best.Yielded, best.Needs
	return least
}

// Take adds what the single yields of the trial have shown. why may be nil.
func (l *LeastVaried) Take(why *cause.Cause) {
	if why == nil {
		return
	}
	if l.Yielded = why.Yielded; why.IsMinimal {
		l.Plan.Vary, l.Proven = l.Plan.Vary.ForYields(why.Yields), append(l.Proven, vary.Yield, vary.Stall)
	}
}
