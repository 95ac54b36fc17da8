package sim

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/hang"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sys/infra"
)

// This file collects the goroutines that a trial has left stuck for good.

// decodeReport reads the output of a trial's process. That may crash while it runs on, which loses only the later findings.
func decodeReport(output []byte) (r job.Report, err error) {
	d := json.NewDecoder(bytes.NewReader(output))
	if err := d.Decode(&r); err != nil {
		return r, err
	}
	var later job.Epilogue
	if d.Decode(&later) != nil {
		return r, nil
	}
	r.Facts.Stuck, r.Record = later.Stuck, later.Record
	if r.Inputs = cmp.Or(later.Inputs, r.Inputs); r.Tests != nil {
		r.Tests.CrashedAfter, r.Tests.Efforts.Tests = later.CrashedAfter, r.Tests.Efforts.Tests.Plus(later.Effort)
	}
	return r, nil
}

// addStuck completes the findings in the report of a job. It makes a cycle of locks a failure of its result, and under Test.Leaks
// all of them. A trial that has not passed has none, because its failure may have left them. The error is an infrastructure error.
func (s *Simulator) addStuck(ctx context.Context, j job.Job, report *job.Report, r *trial.Result) (err error) {
	j.Discard = true
	if r.Unsupported != nil || judge.Trial(*r, nil).Verdict != judge.Passed {
		report.Facts.Stuck = nil
		if n := len(r.Failures); n > 0 && r.Failures[n-1].How.IsHang() {
			r.Failures[n-1].HasCycle, err = s.hasCycle(ctx, j, report)
		}
		return err
	}
	hasCycle, err := s.hasCycle(ctx, j, report)
	if err == nil && report.RunOnAt > 0 {
		j.RunOnAt = report.RunOnAt
		if second, failed := s.execute(ctx, j); failed == nil {
			report.Facts.Stuck = facts.MergeStuck(report.Facts.Stuck, second.Facts.Stuck)
			if !hasCycle {
				hasCycle, err = s.hasCycle(ctx, j, &second)
			}
		}
	}
	var found []trial.Failure
	switch stuck := report.Facts.Stuck; {
	case s.test.Leaks:
		found = failuresOf(stuck, report.Facts.Length)
	case hasCycle && slices.ContainsFunc(stuck, isDeadlocked):
		s.counts().hadCycle.Store(true)
		stuck = slices.DeleteFunc(slices.Clone(stuck), func(s facts.Stuck) bool { return !isDeadlocked(s) })
		found = failuresOf(stuck, report.Facts.Length)[:1]
		found[0].Text, found[0].HasCycle = stuck[0].Place+": deadlock: goroutines wait for each other's locks\n"+found[0].Text, true
	}
	if r.Failures = append(r.Failures, found...); found != nil && !j.IsSearch() {
		identify(r.Failures) // by the gist of their waits, as files of known failures have them
		report.Facts.Stuck = nil
	}
	return err
}

// hasCycle reports whether a job has left goroutines that wait for each other's locks. The error is an infrastructure error.
func (s *Simulator) hasCycle(ctx context.Context, j job.Job, report *job.Report) (_ bool, err error) {
	if !waitsForLock(*report) {
		return false, nil
	}
	if report.Record == nil {
		err = s.addRecord(ctx, j, report)
	}
	return cause.HasCycle(report.Record), err
}

// addRecord runs a job again, for the record of its events. That takes a run of its own, since one that records does not tell of a
// crash after its tests, nor of stuck goroutines. The error is an infrastructure error.
func (s *Simulator) addRecord(ctx context.Context, j job.Job, report *job.Report) error {
	j.Records = true
	recorded, err := s.execute(ctx, j)
	report.Record, report.CPU = recorded.Record, report.CPU+recorded.CPU
	if infra.IsMarked(err) {
		return err
	}
	return nil
}

// waitsForLock reports whether some goroutine of a trial has waited for a lock for long. Only a record shows who holds that.
func waitsForLock(r job.Report) bool {
	if o := r.Tests; o != nil && o.Hang != nil && !o.IsCutOff {
		return slices.ContainsFunc(stack.Parse(o.Hang.Test), func(g stack.Goroutine) bool { return g.HasState("sync.Mutex", "sync.RWMutex") })
	}
	return slices.ContainsFunc(r.Facts.Stuck, isDeadlocked)
}

func isDeadlocked(s facts.Stuck) bool { return s.Kind == facts.Deadlocked }

// failuresOf returns a failure for each finding, so that a known one hides no other. Each also shows those after it, since a
// deadlock takes two.
func failuresOf(all []facts.Stuck, at time.Duration) (failures []trial.Failure) {
	var lines []string
	for _, s := range all {
		lines = append(lines, hang.Stuck(s))
	}
	for i, s := range all {
		callers := []stack.Frame{{Function: s.Function, File: s.Place}}
		f := trial.NewFailure(finding.Finding{Kind: finding.Assertion, Identity: finding.Identify(string(trial.Stuck), s.Wait, callers)}, strings.Join(lines[i:], "\n"))
		f.How, f.Message, f.Callers, f.At, f.IsAfterEnd = trial.Stuck, s.Wait, callers, at, true
		failures = append(failures, f)
	}
	return failures
}
