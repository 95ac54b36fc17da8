package sim

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/sys/workdir"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file makes a trial of one run of an ordinary test.

// unpackOrdinary is unpack for an ordinary test.
func (s *Simulator) unpackOrdinary(report job.Report) (trial.Result, error) {
	run := *report.Ordinary
	if run.IsCutOff {
		return trial.Result{Aborted: true, Stack: strings.TrimSpace(whereItHangs(run.Hang))}, nil
	}
	dir := s.store(report.Files, run.Artifacts)
	if dir != "" {
		run.Output = []byte(relocate(string(run.Output), run.Artifacts, dir))
	}
	r, err := s.resultOf(run)
	if err != nil {
		return r, errors.New(withDenials(err.Error(), report.Facts))
	}
	r.Artifacts = dir
	return r, nil
}

// resultOf returns the result of a run. It fails if the test has not even begun.
func (s *Simulator) resultOf(run job.OrdinaryRun) (trial.Result, error) {
	top, output := s.test.ID.Top, s.outputOf(run)
	o := &trial.Ordinary{
		Transcript: transcript.Parse(top, output.text, output.cutFraming), Summary: run.Summary,
		IsSearch: run.IsSearch, HasFaults: run.HasFaults, Hangs: run.Hang != nil, SelectsNothing: output.selectsNothing(),
	}
	r := trial.Result{Ordinary: o}
	switch failures := output.withEnd(nil); {
	case run.IsSearch:
	case !o.Hangs && !o.Transcript.HasBegun:
		return r, fmt.Errorf("the test binary ended with %s before the test began: TestMain runs again for each seed\n%s",
			cmp.Or(run.Exit, "exit status 0"), excerpt.Lines(output.text, "  "))
	case failures != nil:
		r.Failures = []trial.Failure{asFinding(failures[0], o)}
	case o.Transcript.Verdict == transcript.Skip, o.SelectsNothing:
		r.Skipped = top + " was skipped"
	}
	return r, nil
}

// asFinding returns the failure of a test with nodes in the form that its search has for all trials.
func asFinding(f Failure, o *trial.Ordinary) trial.Failure {
	failed, how := o.Transcript.FirstFailure(), "fails afterwards"
	switch verdict := o.Transcript.Verdict; {
	case f.How.IsHang():
		how = "hangs"
	case verdict == "":
		how = "exits"
	case verdict == transcript.Fail:
		if how = "fails " + failed.Attr("dist.code"); f.How == Check {
			f.Text = cmp.Or(o.Transcript.Cause, f.Text)
		}
		if all := leaselog.Parse(o.Summary).Failures; len(all) > 0 && all[0].Text != "" {
			f.Text = strings.TrimPrefix(all[0].At+": "+all[0].Text, ": ")
		}
		f.Text = trial.Failure{Text: f.Text}.Line() // the transcript has the rest
	}
	return trial.NewFailure(finding.New(finding.Assertion, failed.Name+" "+how), f.Text)
}

// RunReal is a trial.Runner that runs the ordinary test on real processes, with the plan's seed. It keeps no artifacts.
func (s *Simulator) RunReal(ctx context.Context, spec trial.Spec, _ func(trial.Phase)) trial.Result {
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, spec.Limit)
	defer cancel()
	var run job.OrdinaryRun
	output, err := runSelf(limited, s.launch.Args, "DIST_SIMULATE=off", "DIST_ARTIFACTS_KEEP=never", fmt.Sprint("DIST_SEED=", spec.Plan.Seed))
	run.Output = output
	if err != nil {
		run.Exit = err.Error()
	}
	r, err := s.resultOf(run)
	if err = errors.Join(err, limited.Err()); err != nil {
		r.Failures = []trial.Failure{trial.NewFailure(finding.New(finding.Unusable, "not run"), err.Error())}
	}
	r.Plan, r.Took = spec.Plan, time.Since(began)
	return r
}

// runSelf runs this test binary again, with some more variables, and returns its output.
func runSelf(ctx context.Context, args []string, env ...string) ([]byte, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	var output bytes.Buffer
	cmd := exec.CommandContext(ctx, self, args...)
	cmd.Dir = workdir.Start()
	cmd.Env = slices.Concat(rerun.Env(), []string{"DIST_REPORT="}, env)
	cmd.Stdout = &output
	cmd.Stderr = &output
	cmd.WaitDelay = time.Second
	err = RunChild(cmd)
	return output.Bytes(), err
}
