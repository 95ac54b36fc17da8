package sim

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/datarace"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/text/secret"
	"github.com/distkit/dist/internal/text/shellword"
)

// This file turns a job into a result, and stores its artifacts.

// result runs a job, and unpacks its report. It changes the job into the one that repeats that report. If the simulation cannot go on,
// the result has what test functions have done until then.
func (s *Simulator) result(ctx context.Context, j *job.Job) (r trial.Result, report job.Report, err error) {
	report, err = s.executeWhole(ctx, j)
	secret.Add(report.Secrets...)
	if report.Tests != nil {
		r = s.unpackTests(*j, report)
	} else if err == nil {
		r, err = s.unpackSearch(report)
	}
	if err == nil {
		err = s.addStuck(ctx, *j, &report, &r)
	}
	if r.Artifacts != "" {
		saveMessages(r.Artifacts, j.Epoch, report)
	}
	r.Simulation, r.CPU, r.Service = report.Facts, report.CPU, report.Service
	return r, report, err
}

// limitOf returns the limit for the error of a trial that is not an infrastructure error.
func limitOf(err error) *trial.Unsupported {
	limit := &trial.Unsupported{Text: err.Error()}
	errors.As(err, limit) // which may have the callers
	return limit
}

// unpackSearch returns the result that the harness of explore.Run has reported.
func (s *Simulator) unpackSearch(report job.Report) (r trial.Result, err error) {
	if err := json.Unmarshal(report.Result, &r); err != nil {
		return r, err
	}
	if inside := r.Artifacts; inside != "" {
		r.Artifacts = s.store(report.Files, inside)
		relocateFailures(r, inside)
	}
	noteRace(&r, report.Races)
	return r, nil
}

// noteRace makes the first data race of a trial its failure, in words that show both accesses. The logs have the whole reports.
func noteRace(r *trial.Result, races []datarace.Report) {
	if races == nil || r.Aborted {
		return
	}
	race := trial.NewFailure(finding.DataRace(races[0].Sites()), races[0].String())
	if i := slices.IndexFunc(r.Failures, func(f trial.Failure) bool { return f.IsDataRace() }); i >= 0 {
		r.Failures[i].Text = race.Text // its identity stays the one that real processes give it
	} else {
		r.Failures = slices.Insert(r.Failures, 0, race)
	}
}

// relocateFailures has the failures of a result name its artifacts, which were in the directory inside.
func relocateFailures(r trial.Result, inside string) {
	for i, f := range r.Failures {
		r.Failures[i].Text = relocate(f.Text, inside, r.Artifacts)
	}
}

// relocate replaces a directory of the simulation with the real one, which may need quotes in a command.
func relocate(text, inside, dir string) string {
	if dir == "" || inside == "" {
		return text
	}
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
	if files == nil || s.test.Config.Artifacts.Keep == "never" {
		return ""
	}
	base, err := artifacts.Base(s.test.Config.Artifacts.Dir)
	if err != nil {
		return ""
	}
	var store artifacts.Store
	store.Of(base, s.pkg.Path)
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
