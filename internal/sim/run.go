package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/datarace"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/sys/trouble"
	"github.com/distkit/dist/internal/text/secret"
	"github.com/distkit/dist/internal/text/shellword"
)

// Run is a trial.Runner. Each try of a plan has another schedule, which the result's plan names. The first try begins with the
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
	if spec.Shrunk != nil {
		spec.Plan = shrunkPlan(spec.Plan.Seed, *spec.Shrunk)
	} else if !spec.Replay && !faultplan.IsLean(spec.Plan.Seed) {
		spec.Plan.Vary = vary.Draw(spec.Plan.Seed)
	}
	j := s.newJob(spec)
	r, report, err := s.result(ctx, j)
	if err != nil {
		r = s.withoutVerdict(ctx, spec, err)
		if !r.Aborted && !trouble.IsMarked(err) {
			r.Unsupported = &trial.Unsupported{Text: err.Error()}
			errors.As(err, r.Unsupported) // which may have the callers
		}
		return r
	}
	if s.test.Ordinary {
		r.Plan = spec.Plan
	}
	r.Setup = s.setupSince(began)
	r.Took = time.Since(began) - r.Setup
	r.Simulation = report.Facts
	r.Plan.Fingerprint = r.Simulation.Fingerprint
	r.Repeat = &spec
	verdict := judge.Trial(r, spec.Known).Verdict
	if spec.Replay && verdict == judge.Passed { // no seed would replay them
		r.Simulation.Stuck = nil
	}
	if !spec.Replay && (verdict == judge.Failed || verdict == judge.Known) {
		r.Plan.Origin = encodeOrigin(spec, r.Plan)
	}
	wasCutOff := r.Aborted && s.test.Ordinary
	isTooSlowToRepeat := r.IsCostlyHang() && !s.test.Twice
	if wasCutOff || isTooSlowToRepeat {
		return r
	}
	switch failed := verdict == judge.Failed; {
	case failed && spec.Discard:
		r.Simulation.Diverged = "it has run only once"
	case failed && !spec.Replay && r.Plan.Origin == "":
		r.Simulation.Diverged = "the search has seen too many crash points to save them with the plan"
	case failed:
		r.Simulation.Diverged = s.compare(ctx, j, report, r.Artifacts)
	case s.test.Twice:
		j.Records = true // which must make no difference
		if diverged := s.compare(ctx, j, report, r.Artifacts); diverged != "" {
			return s.withoutVerdict(ctx, spec, fmt.Errorf("the trial with the fingerprint %s does not repeat: %s", r.Simulation.Fingerprint, diverged))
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
		return trial.Result{Plan: plan, Aborted: true, Took: cut.cpu, Stack: "(a simulated trial shows its stack only at its own limit)"}
	}
	if !spec.Replay { // its seed alone would aim the steps elsewhere
		plan.Origin = encodeOrigin(spec, plan)
	}
	text := err.Error()
	if !spec.Discard && !s.test.Ordinary {
		const name = "unfinished.json"
		if dir := s.store(map[string][]byte{name: faultplan.File{Plan: plan}.Format()}, ""); dir != "" {
			text += fmt.Sprintf("\nTo repeat the trial, copy %s to the test's directory in testdata/dist.", filepath.Join(dir, name))
		}
	}
	if !s.test.Only && !trouble.IsMarked(err) {
		text += "\nDIST_SIMULATE=off runs the test on real processes."
	}
	return trial.Result{Plan: plan, Failures: []trial.Failure{trial.NewFailure(finding.New(finding.Unusable, "not simulated"), text)}}
}

// result runs a job, and unpacks its report.
func (s *Simulator) result(ctx context.Context, j job.Job) (r trial.Result, report job.Report, err error) {
	if report, err = s.execute(ctx, j); err == nil {
		r, err = s.unpack(report)
	}
	if err == nil {
		s.settleStuck(ctx, j, &report, &r)
		noteRace(&r, report.Races)
	}
	if err == nil && r.Artifacts != "" {
		saveMessages(r.Artifacts, j.Epoch, report)
	}
	return r, report, err
}

// noteRace makes the first data race of a trial its failure, in words that show both accesses. The logs have the whole reports.
func noteRace(r *trial.Result, races []datarace.Report) {
	if races == nil || r.Aborted || r.Ordinary != nil && r.Ordinary.IsSearch {
		return
	}
	race := trial.NewFailure(finding.DataRace(races[0].Sites()), races[0].String())
	if r.Ordinary != nil { // whose only failure says that it has failed
		r.Failures = []trial.Failure{race}
	} else if i := slices.IndexFunc(r.Failures, func(f trial.Failure) bool { return f.IsDataRace() }); i >= 0 {
		r.Failures[i].Text = race.Text // its identity stays the one that real processes give it
	} else {
		r.Failures = slices.Insert(r.Failures, 0, race)
	}
}

// unpack returns the result in a report, and stores its artifacts.
func (s *Simulator) unpack(report job.Report) (r trial.Result, err error) {
	secret.Add(report.Secrets...)
	if report.Ordinary != nil {
		return s.unpackOrdinary(report)
	}
	if err := json.Unmarshal(report.Result, &r); err != nil || r.Artifacts == "" {
		return r, err
	}
	inside := r.Artifacts
	if r.Artifacts = s.store(report.Files, inside); r.Artifacts != "" {
		for i := range r.Failures {
			r.Failures[i].Text = relocate(r.Failures[i].Text, inside, r.Artifacts)
		}
	}
	return r, nil
}

// relocate replaces a directory of the simulation with the real one, which may need quotes in a command.
func relocate(text, inside, dir string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		name := dir
		if strings.Contains(line, "go tool distkit ") {
			name = shellword.QuoteIfNeeded(dir)
		}
		b.WriteString(strings.ReplaceAll(line, inside, name))
	}
	return b.String()
}

// store writes artifacts that were in the directory inside, and returns their new directory, or "". As with all artifacts, an error
// must not change the verdict.
func (s *Simulator) store(files map[string][]byte, inside string) (dir string) {
	base, err := artifacts.Base(s.test.Config.Artifacts.Dir)
	if err != nil || files == nil || s.test.Config.Artifacts.Keep == "never" {
		return ""
	}
	var store artifacts.Store
	store.Of(base, s.test.Package)
	defer store.Nowhere(nil)
	if dir, err = store.Dir(); err != nil {
		return ""
	}
	for name, data := range files {
		if filepath.Ext(name) == ".log" {
			data = []byte(relocate(string(data), inside, dir))
		}
		nodefiles.Write(filepath.Join(dir, name), data, 0o600, -1, -1)
	}
	return dir
}
