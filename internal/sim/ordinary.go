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

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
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
	top := s.test.ID.Top
	o := &trial.Ordinary{
		Transcript: transcript.Parse(top, string(run.Output), capture.FramingOf(s.goVersion)), Summary: run.Summary,
		IsSearch: run.IsSearch, HasFaults: run.HasFaults, Hangs: run.Hang != nil,
		SelectsNothing: bytes.Contains(run.Output, []byte("\ntesting: warning: no tests to run\n")),
	}
	r := trial.Result{Ordinary: o}

	exit := cmp.Or(run.Exit, "exit status 0")
	failed := o.Transcript.FirstFailure()
	fail := func(how, text string) {
		r.Failures = []trial.Failure{trial.NewFailure(finding.New(finding.Assertion, failed.Name+" "+how), text)}
	}
	switch verdict := o.Transcript.Verdict; {
	case run.IsSearch:
	case o.Hangs:
		fail("hangs", describeHang(run.Hang))
	case !o.Transcript.HasBegun:
		return r, fmt.Errorf("the test binary ended with %s before the test began: TestMain runs again for each seed\n%s",
			exit, excerpt.Lines(string(run.Output), "  "))
	case verdict == "":
		fail("exits", cmp.Or(panicIn(run.Output), fmt.Sprintf("the test binary ended with %s during %s", exit, failed.Name)))
	case verdict == transcript.Fail:
		text := cmp.Or(panicIn(run.Output), o.Transcript.Cause, failed.Name+" failed")
		if all := leaselog.Parse(run.Summary).Failures; len(all) > 0 && all[0].Text != "" {
			text = strings.TrimPrefix(all[0].At+": "+all[0].Text, ": ")
		}
		fail("fails "+failed.Attr("dist.code"), trial.Failure{Text: text}.Line()) // the transcript has the rest
	case run.Exit != "":
		fail("fails afterwards", "the test binary ended with "+exit+" after the test")
	case verdict == transcript.Skip, o.SelectsNothing:
		r.Skipped = top + " was skipped"
	}
	return r, nil
}

// panicIn returns the panic with which some output ends, after its place in the user's code; "" if there is none.
func panicIn(output []byte) string {
	message, frames := firstPanic(string(output))
	if len(frames) > 0 {
		return frames[0].Place() + ": " + message
	}
	return message
}

// firstPanic returns the message of the first panic in some output, or "", and its frames in the user's code.
func firstPanic(rest string) (message string, frames []stack.Frame) {
	for line := range strings.Lines(rest) {
		rest = rest[len(line):]
		p, ok := stack.ParsePanic(strings.TrimSpace(line))
		if !ok {
			continue
		}
		if all := stack.Parse(rest); len(all) > 0 {
			return p.Message, stack.OfUser(all[0].Frames)
		}
	}
	return "", nil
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
