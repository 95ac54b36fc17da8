package sim

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file runs a trial of test functions. Whether they ask for nodes makes no difference here.

// SpecOf returns the trial of a seed, with some rare variations, and without some variations or parts of them. It leaves no artifacts.
func SpecOf(seed uint64, with, without []vary.Kind) trial.Spec {
	spec := trial.Spec{Plan: faultplan.Plan{Seed: seed}, Without: without, Discard: true}
	if !faultplan.IsLean(seed) {
		spec.Plan.Vary = vary.Draw(WithoutStreams(seed))
	}
	spec.Plan.Vary = spec.Plan.Vary.WithRare(with).Without(without)
	return spec
}

// Shrunk returns a trial as it has been shrunk.
func Shrunk(spec trial.Spec, to vary.Shrunk) trial.Spec {
	spec.Plan = faultplan.Plan{Seed: spec.Plan.Seed, Schedule: to.Schedule, Vary: to.Odds.ForYields(to.Yields)}
	spec.Singles = &to.Yields
	return spec
}

// costlyHang is the CPU time of a hang that takes too long to repeat it many times.
const costlyHang = 2 * time.Second

// RunTests runs a trial. A limit that ends it is in the result, and so is the deadline of ctx. A failure whose artifacts are wanted is
// run twice, to show that it repeats. The error is an infrastructure error, or context.Canceled.
func (s *Simulator) RunTests(ctx context.Context, spec trial.Spec) (trial.Result, error) {
	j := s.newJob(spec)
	r, report, err := s.result(ctx, &j)
	switch {
	case err != nil || r.Unsupported != nil:
	case r.Failures == nil && s.test.Twice:
		err = s.checkRepeats(ctx, j, report, r.Artifacts)
	case r.Failures != nil && !spec.Discard && !IsCostlyHang(r):
		r.Simulation.Diverged = s.compare(ctx, j, report, r.Artifacts)
	}
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return trial.Result{}, ctx.Err()
	case infra.IsMarked(err):
		return trial.Result{}, err
	case err == nil || r.Unsupported != nil:
	case ctx.Err() != nil:
		r.Unsupported = &trial.Unsupported{Text: tooSlow, IsCutOff: true}
	default:
		r.Unsupported = limitOf(err)
	}
	if r.Plan, r.Repeat = spec.Plan, &spec; r.Transcript == nil { // the process has left no report, or has printed too much
		r.Transcript = new(transcript.Test)
	}
	return r, nil
}

// IsCostlyHang reports whether a trial has had such a hang.
func IsCostlyHang(r trial.Result) bool {
	return r.CPU > costlyHang && slices.ContainsFunc(r.Failures, func(f trial.Failure) bool { return f.How.IsHang() })
}

const tooSlow = "a trial takes longer than -timeout"

// executeWhole is like execute, with the further runs that test functions may need. It changes the job into that of its report.
func (s *Simulator) executeWhole(ctx context.Context, j *job.Job) (report job.Report, err error) {
	if j.IsSearch() {
		return s.execute(ctx, *j)
	}
	records := j.Records // see addRecord
	j.Records = false
	*j, report, err = s.executeAtTurnover(ctx, *j)
	if err == nil && report.Tests.Hang == nil { // further runs of the job may go on for longer
		j.HangsAt = 0
	}
	if err == nil && report.Tests.CrashedAfter > 0 {
		*j, report, err = s.linger(ctx, *j, report)
	}
	if err == nil && records {
		err = s.addRecord(ctx, *j, &report)
	}
	return report, err
}

// linger follows a trial that has crashed after its tests. A real process would be gone by then, unless another test kept it alive, and
// TestMain would not have cleaned up in that case. So it returns a trial that waits before TestMain goes on, if that crashes too.
func (s *Simulator) linger(ctx context.Context, j job.Job, report job.Report) (job.Job, job.Report, error) {
	longer := j
	longer.Linger = report.Tests.CrashedAfter + time.Second
	lingering, err := s.execute(ctx, longer)
	switch {
	case err == nil && isLateCrash(lingering):
		lingering.CPU += report.CPU
		return longer, lingering, nil
	case infra.IsMarked(err):
		return j, report, err
	}
	return j, report, nil
}

// watchdogTime is the time after the tests from which a crash that none of them has started is taken for a watchdog of TestMain.
const watchdogTime = 5 * time.Second

// isLateCrash reports whether a trial that has lingered has had a data race, or has crashed and the tests are to blame.
func isLateCrash(r job.Report) bool {
	return r.Tests.Exit != "" && (r.Races != nil || r.Tests.EndedBy != "" || r.Facts.Length-r.Tests.TestsEndAt < watchdogTime)
}

// unpackTests returns the result of a job of test functions.
func (s *Simulator) unpackTests(j job.Job, report job.Report) trial.Result {
	t := report.Tests
	dir := s.store(report.Files, t.Artifacts)
	o := newTestOutput(report, s.pkg.GoVersion, dir)
	o.hasLingered = j.Linger > 0
	r := trial.Result{
		Transcript: o.log, Failures: o.checks(), Denials: t.Limits, Efforts: t.Efforts, Artifacts: dir,
		Summary: t.Summary, SelectsNothing: o.selectsNothing(),
	}
	switch {
	case report.Problem != "":
		r.Unsupported = limitOf(problemOf(report))
		r.Unsupported.Test = o.workedFor(t.EndedBy)
	case t.IsSearch:
		r.Unsupported = &trial.Unsupported{Test: transcript.Top(o.workedFor(t.EndedBy)), Text: "it calls explore.Run", IsSearch: true}
	case t.IsCutOff:
		r.Unsupported = &trial.Unsupported{Test: o.workedFor(""), Text: tooSlow + whereItHangs(t.Hang), IsCutOff: true}
	default:
		r.Failures = o.withEnd(r.Failures)
	}
	for _, f := range r.Failures {
		if f.How == trial.Panic && strings.Contains(f.Message, "stack overflow") {
			r.Denials = append(r.Denials, facts.Limit{Test: f.Test, Request: "a stack of more than 128 MiB"})
		}
	}
	identify(r.Failures)
	relocateFailures(r, t.Artifacts)
	return r
}
