package sim

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/hang"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sys/trouble"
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
	if r.Plain != nil {
		r.Plain.CrashedAfter, r.Plain.Inputs = later.CrashedAfter, later.Inputs
		r.Plain.Efforts.Tests = r.Plain.Efforts.Tests.Plus(later.Effort)
	}
	return r, nil
}

// settleStuck completes the findings in the report of a job. It makes a cycle of locks a failure of its result, and under Test.Leaks
// all of them. A trial that has not passed has none, because its failure may have left them.
func (s *Simulator) settleStuck(ctx context.Context, j job.Job, report *job.Report, r *trial.Result) {
	if judge.Trial(*r, nil).Verdict != judge.Passed {
		report.Facts.Stuck = nil
		return
	}
	j.Discard = true
	hasCycle := s.hasCycle(ctx, j, *report)
	if report.RunOnAt > 0 {
		j.RunOnAt = report.RunOnAt
		if second, err := s.execute(ctx, j); err == nil {
			report.Facts.Stuck = facts.MergeStuck(report.Facts.Stuck, second.Facts.Stuck)
			hasCycle = hasCycle || s.hasCycle(ctx, j, second)
		}
	}
	if s.test.Leaks {
		r.Failures = append(r.Failures, failuresOf(report.Facts.Stuck)...)
	} else if hasCycle {
		s.hadCycle.Store(true)
		deadlocked := slices.DeleteFunc(slices.Clone(report.Facts.Stuck), func(s facts.Stuck) bool { return !isDeadlocked(s) })
		f := failuresOf(deadlocked)[0]
		f.Text = describeCycle(deadlocked[0]) + "\n" + f.Text
		r.Failures = append(r.Failures, f)
	}
}

// hasCycle reports whether a job whose tests have passed has left goroutines that wait for each other's locks.
func (s *Simulator) hasCycle(ctx context.Context, j job.Job, report job.Report) bool {
	return waitsForLock(report) && s.addRecord(ctx, j, &report) == nil && cause.HasCycle(report.Record)
}

// addRecord runs a job again, for the record of its events. That takes a run of its own, since one that records does not tell of a
// crash after its tests, nor of stuck goroutines. The error is the machine's trouble.
func (s *Simulator) addRecord(ctx context.Context, j job.Job, report *job.Report) error {
	j.Records = true
	recorded, err := s.execute(ctx, j)
	report.Record, report.CPU = recorded.Record, report.CPU+recorded.CPU
	if trouble.IsMarked(err) {
		return err
	}
	return nil
}

// waitsForLock reports whether some goroutine of a trial has waited for a lock for long. Only a record shows who holds that.
func waitsForLock(r job.Report) bool {
	if o := r.Ordinary; o != nil && o.Hang != nil && !o.IsCutOff {
		return slices.ContainsFunc(stack.Parse(o.Hang.Test), func(g stack.Goroutine) bool { return g.HasState("sync.Mutex", "sync.RWMutex") })
	}
	return slices.ContainsFunc(r.Facts.Stuck, isDeadlocked)
}

func isDeadlocked(s facts.Stuck) bool { return s.Kind == facts.Deadlocked }

// describeCycle returns the text of the failure for a cycle of locks, given one of its goroutines.
func describeCycle(s facts.Stuck) string {
	return s.Place + ": deadlock: goroutines wait for each other's locks"
}

// failuresOf returns a failure for each finding, so that a known one hides no other. Each also shows those after it, since a
// deadlock takes two.
func failuresOf(all []facts.Stuck) (failures []trial.Failure) {
	var lines []string
	for _, s := range all {
		lines = append(lines, hang.Stuck(s))
	}
	for i, s := range all {
		id := finding.Identify("a goroutine is stuck", s.Wait, []stack.Frame{{Function: s.Function}})
		failures = append(failures, trial.NewFailure(finding.Finding{Kind: finding.Assertion, Identity: id}, strings.Join(lines[i:], "\n")))
	}
	return failures
}
