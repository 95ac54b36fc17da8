package sim

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/hang"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/job"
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
	}
	return r, nil
}

// settleStuck completes the findings in the report of a job, and under Test.Leaks makes them failures of its result. A trial that
// has not passed has none, because its failure may have left them.
func (s *Simulator) settleStuck(ctx context.Context, j job.Job, report *job.Report, r *trial.Result) {
	if judge.Trial(*r, nil).Verdict != judge.Passed {
		report.Facts.Stuck = nil
		return
	}
	if report.RunOnAt > 0 {
		j.RunOnAt, j.Discard = report.RunOnAt, true
		if second, err := s.execute(ctx, j); err == nil {
			report.Facts.Stuck = facts.MergeStuck(report.Facts.Stuck, second.Facts.Stuck)
		}
	}
	if s.test.Leaks {
		r.Failures = append(r.Failures, failuresOf(report.Facts.Stuck)...)
	}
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
