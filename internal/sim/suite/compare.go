package suite

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file asks real processes about a test that go test simulates, if that fails every trial. It fails in any case, but its user has
// to know whether the model is to blame.

const (
	// maxRealLength is the longest virtual time that real processes sit out.
	maxRealLength = time.Minute
	// realSlack is what they get beyond twice that time. If they get past the failure, a long sleep may follow.
	realSlack = time.Minute
)

// compareWithReal adds their answer to the report of such a failure. The error is an infrastructure error, or context.Canceled.
func (s *search) compareWithReal(ctx context.Context) error {
	i := slices.IndexFunc(s.failures, func(f *Failure) bool {
		return f.isShown() && f.Evidence.IsSteady() && f.Evidence.Source == policy.Trial
	})
	planned, _ := s.pkg.plan.Find(s.test.Name)
	mayBeReal := simulation.WordOf(planned.Requirement) < simulation.Only
	if i < 0 || !s.test.MustSimulate || s.rules.IsReplay || s.Debug {
		return nil
	}
	f := s.failures[i]
	date := "the simulated date is " + f.trial.Simulation.Date + ": to change it, set date in [simulation] of distributed.toml"
	switch {
	case !mayBeReal && strings.Contains(f.Text, "connection refused"):
		f.Report.Notes = append(f.Report.Notes, "a simulation cannot reach servers on this machine: if the test needs one, start it on a node")
		return nil
	case !mayBeReal && !strings.Contains(f.Text, "expired"):
		return nil
	case !mayBeReal, f.trial.Simulation.Length > maxRealLength:
		f.Report.Notes = append(f.Report.Notes, date) // at which a certificate may have expired
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, 2*f.trial.Simulation.Length+realSlack)
	defer cancel()
	switch ran, err := s.onReal(limited, s.pkg, s.test.Name); {
	case limited.Err() != nil && !errors.Is(ctx.Err(), context.Canceled):
		f.Report.Notes = append(f.Report.Notes, "the run on real processes did not finish in time")
	case err != nil:
		return err
	case ran.Verdict == transcript.Pass:
		f.Report.Causes = append(f.Report.Causes,
			"it passes on real Go, so the two modes differ: this is either a limit of the simulation, or a bug that its latency exposes",
			date,
			simulation.Env+"=off go test runs the test on real processes")
	default:
		f.Report.Causes = append(f.Report.Causes, f.comparedWith(sim.RealFailures(ran, s.pkg.Dir)))
	}
	return nil
}

// comparedWith returns the line that says whether a failure of a trial is among those of its test on real Go.
func (f *Failure) comparedWith(real []trial.Failure) string {
	switch {
	case slices.ContainsFunc(real, f.isSameAs):
		return "it fails on real Go too"
	case real == nil:
		return "on real Go, the test has another failure"
	}
	return "on real Go, the test has another failure: " + excerpt.FirstLine(real[0].Text)
}

// onRealProcesses are the variables of such a run.
var onRealProcesses = []string{simulation.Env + "=" + string(simulation.Off), "DIST_ARTIFACTS_KEEP=never"}

// underGoTest is the run.onReal of distkit simulate.
func (r *run) underGoTest(ctx context.Context, p *Package, test string) (*transcript.Package, error) {
	return r.goTest(ctx, p, goTestCommand{run: []string{test}, env: onRealProcesses})
}

// inOwnBinary is the run.onReal of a Runner.
func (r *run) inOwnBinary(ctx context.Context, p *Package, test string) (*transcript.Package, error) {
	output, err := sim.RunSelf(ctx, r.launch(p, r.Selection.Args(test)).Args, onRealProcesses...)
	return transcript.ParsePackage(string(output), err == nil, capture.FramingOf(p.built.GoVersion)), ctx.Err()
}
