package sim

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sys/infra"
)

// This file runs the trials of explore.Run.

// Run is the trial.Runner of a search. Each try of a plan has another schedule, which the result's plan names. The first try begins with the
// plan's origin, if it has one.
func (s *Simulator) Run(ctx context.Context, spec trial.Spec, enter func(trial.Phase)) trial.Result {
	enter(trial.Simulating)
	spec.Plan.Schedule += uint64(spec.Try)
	if origin, ok := decodeOrigin(spec.Plan); ok && spec.Replay {
		origin.Known, origin.Discard = spec.Known, spec.Discard
		if r := s.run(ctx, origin); r.Plan.Origin == spec.Plan.Origin || judge.Trial(r, spec.Known).Verdict == judge.Failed {
			return r
		}
	}
	return s.run(ctx, spec)
}

// run runs one trial. A failure whose artifacts are wanted is run twice, to show that it repeats.
func (s *Simulator) run(ctx context.Context, spec trial.Spec) trial.Result {
	began := time.Now()
	spec.Plan.Origin = ""
	spec.Plan.Fingerprint = ""
	if !spec.Replay && !faultplan.IsLean(spec.Plan.Seed) {
		spec.Plan.Vary = vary.Draw(spec.Plan.Seed)
	}
	j := s.newJob(spec)
	r, report, err := s.result(ctx, &j)
	if err != nil {
		r = s.withoutVerdict(ctx, spec, err)
		if !r.Aborted && !infra.IsMarked(err) {
			r.Unsupported = limitOf(err)
		}
		return r
	}
	if b, err := s.binary(ctx); err == nil {
		r.Setup = max(b.built.Sub(began), 0)
	}
	r.Took = time.Since(began) - r.Setup
	r.Plan.Fingerprint = r.Simulation.Fingerprint
	r.Repeat = &spec
	verdict := judge.Trial(r, spec.Known).Verdict
	if spec.Replay && verdict == judge.Passed { // no seed would replay them
		r.Simulation.Stuck = nil
	}
	if !spec.Replay && (verdict == judge.Failed || verdict == judge.Known) {
		r.Plan.Origin = encodeOrigin(spec, r.Plan)
	}
	switch failed := verdict == judge.Failed; {
	case failed && spec.Discard:
		r.Simulation.Diverged = "it has run only once"
	case failed && !spec.Replay && r.Plan.Origin == "":
		r.Simulation.Diverged = "the search has seen too many crash points to save them with the plan"
	case failed:
		r.Simulation.Diverged = s.compare(ctx, j, report, r.Artifacts)
	case s.test.Twice:
		if err := s.checkRepeats(ctx, j, report, r.Artifacts); err != nil {
			return s.withoutVerdict(ctx, spec, err)
		}
	}
	return r
}

// withoutVerdict returns the result of a trial that the simulation could not finish. The system is never blamed for that.
func (s *Simulator) withoutVerdict(ctx context.Context, spec trial.Spec, err error) trial.Result {
	plan := spec.Plan
	if ctx.Err() != nil {
		// By its CPU time the search tells whether it was stuck, however busy the machine is.
		cut, _ := errors.AsType[cutOff](err)
		return trial.Result{Plan: plan, Aborted: true, Took: cut.cpu, Stack: "(a simulated trial shows its stack only when it exceeds one of the simulation's own limits)"}
	}
	if !spec.Replay { // its seed alone would aim the steps elsewhere
		plan.Origin = encodeOrigin(spec, plan)
	}
	text := err.Error()
	if !spec.Discard {
		const name = "unfinished.json"
		if dir := s.store(map[string][]byte{name: faultplan.File{Plan: plan}.Format()}, ""); dir != "" {
			text += fmt.Sprintf("\nTo repeat the trial, copy %s to the test's directory in testdata/dist.", filepath.Join(dir, name))
		}
	}
	if !s.test.Only && !infra.IsMarked(err) {
		text += "\nDIST_SIMULATE=off runs the test on real processes."
	}
	return trial.Result{Plan: plan, Failures: []trial.Failure{trial.NewFailure(finding.New(finding.Unusable, "not simulated"), text)}}
}
