package suite

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/sim/policy"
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

// compareWithReal adds their answer to the report of such a failure. The error is the machine's trouble, or context.Canceled.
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
		f.Report.Notes = append(f.Report.Notes, "no server of this machine is in reach of a simulation: if the test needs one, start it on a node")
		return nil
	case !mayBeReal && !strings.Contains(f.Text, "expired"):
		return nil
	case !mayBeReal, f.trial.Simulation.Length > maxRealLength:
		f.Report.Notes = append(f.Report.Notes, date) // at which a certificate may have expired
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, 2*f.trial.Simulation.Length+realSlack)
	defer cancel()
	switch passes, err := s.passesOnReal(limited, s.pkg, s.test.Name); {
	case limited.Err() != nil && !errors.Is(ctx.Err(), context.Canceled):
		f.Report.Notes = append(f.Report.Notes, "real processes had no verdict in time")
	case err != nil:
		return err
	case passes:
		f.Report.Causes = append(f.Report.Causes,
			"it passes on real Go, so the two modes differ: this is either a limit of the simulation, or a bug that its latency exposes",
			date,
			simulation.Env+"=off go test runs the test on real processes")
	default:
		f.Report.Causes = append(f.Report.Causes, failsOnReal)
	}
	return nil
}

const failsOnReal = "it fails on real Go too"

// onRealProcesses are the variables of such a run.
var onRealProcesses = []string{simulation.Env + "=" + string(simulation.Off), "DIST_ARTIFACTS_KEEP=never"}

// passesUnderGoTest is the run.passesOnReal of distkit simulate.
func (r *run) passesUnderGoTest(ctx context.Context, p *Package, test string) (bool, error) {
	ran, err := r.goTest(ctx, p, goTestCommand{run: []string{test}, env: onRealProcesses})
	return err == nil && ran.Verdict == transcript.Pass, err
}
