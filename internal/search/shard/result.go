// Package shard represents the result of one search on one machine as data, and merges such results.
//
// Shards need no coordinator: each draws its own seeds, and keeps its result file up to date. Merging is a union of
// sets, so neither the order nor the grouping of its input matters.
package shard

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/text/secret"
)

// FileName is the name of a result's file, which has its own directory among the artifacts.
const FileName = "search.json"

// ProblemName is the name of a file for problems that a result cannot record, such as a panic that terminated its process. Unless
// the file is empty, the shards do not pass.
const ProblemName = "search-problem.txt"

// SetProblem replaces the contents of the ProblemName file in dir.
func SetProblem(dir, text string) error {
	return os.WriteFile(filepath.Join(dir, ProblemName), []byte(secret.Mask(text)), 0o600)
}

// MaskCrashes masks the ProblemName files of the results in dir. The Go runtime writes the last words of a test binary to them as
// they are.
func MaskCrashes(dir string) error {
	names, err := fs.Glob(os.DirFS(dir), "*/"+ProblemName)
	for _, name := range names {
		text, readErr := os.ReadFile(filepath.Join(dir, name))
		if readErr == nil {
			readErr = SetProblem(filepath.Join(dir, filepath.Dir(name)), string(text))
		}
		err = errors.Join(err, readErr)
	}
	return err
}

// Version is the version of the format that this release writes, and the newest that it reads.
const Version = 1

// Limits of a result.
const (
	MaxSize     = 8 << 20 // bytes
	MaxFailures = 100
	maxName     = 16 << 10 // bytes in the name of a test
)

// A Result is what one call of explore.Run has found so far. Its JSON is a stored format, which later releases have to read
// (docs/reference/compatibility.md). Durations are in nanoseconds.
//
// Seed is the search's first seed, and Elapsed its time so far. Verdict is "passed", "failed", "unknown", "skipped" or "unusable".
// Totals has the figures of the summary: verdicts, operations, outage, hits, uncounted, points, sometimes, reached, limits and
// excused. Its field owed lists what the search had to exercise, each item with kind, subject, met, cause and why.
type Result struct {
	Version  int    `json:"version"`
	ID       string `json:"id"`       // random
	Sequence int    `json:"sequence"` // of two copies, the one with the higher number is later

	Package string `json:"package"`
	Test    string `json:"test"`
	Suite   string `json:"suite,omitempty"` // if Test is a spec: the test that runs it
	Code    string `json:"code,omitempty"`  // see Fingerprint

	Seed     uint64        `json:"seed,string"`
	Elapsed  time.Duration `json:"elapsed"`
	Finished bool          `json:"finished"`         // the search has used all its time, or found enough failures
	Verdict  string        `json:"verdict"`          // the name of the judge.Verdict that the search would get if it ended now
	Reason   string        `json:"reason,omitempty"` // for a verdict that is neither a pass nor a failure
	Hung     bool          `json:"hung,omitempty"`   // see search.Tally.MayHang
	Totals   search.Totals `json:"totals"`

	Replays  []Replay  `json:"replays,omitempty"`
	Failures []Failure `json:"failures,omitempty"`

	Path string `json:"-"` // of the file that it was read from
}

// A Replay is the outcome of replaying a saved plan.
type Replay struct {
	Name    string `json:"name"` // of its file
	Known   string `json:"known,omitempty"`
	Verdict string `json:"verdict"`          // also "known" if another trial has had the plan's known failure
	Unsure  bool   `json:"unsure,omitempty"` // a pass of this plan proves little
}

// A Failure is a failure that no plan marks as known.
type Failure struct {
	Plan      json.RawMessage `json:"plan"`                // as it would be saved
	Artifacts string          `json:"artifacts,omitempty"` // the name of a directory next to the result's directory

	file faultplan.File
}

// Text returns the first line of a failure that has been read.
func (f Failure) Text() string { return f.file.Failure }

// FailsTest reports whether the result explains why its test has failed.
func (r *Result) FailsTest() bool {
	if len(r.Failures) > 0 || slices.ContainsFunc(r.Replays, Replay.isInconclusive) {
		return true
	}
	return r.Finished && r.Verdict != judge.Passed.String() && r.Verdict != judge.Skipped.String()
}

// Write replaces the file in dir. A process that is killed meanwhile leaves the old contents or the new.
func (r *Result) Write(dir string) error {
	r.Version = Version
	r.Sequence++
	return writeJSON(filepath.Join(dir, FileName), r)
}

func writeJSON(file string, v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return nodefiles.Write(file, secret.MaskFields(data, "reason", "why"), 0o600, -1, -1)
}

// readJSON decodes a file into v. version points to a field of v.
func readJSON(f io.Reader, v any, version *int) error {
	data, err := io.ReadAll(io.LimitReader(f, MaxSize+1))
	if err != nil {
		return err
	}
	if len(data) > MaxSize {
		return fmt.Errorf("it is larger than %d MiB", MaxSize>>20)
	}
	err = json.Unmarshal(data, v)
	if *version > Version {
		return fmt.Errorf("it has version %d, and this release reads up to %d: upgrade github.com/distkit/dist", *version, Version)
	}
	return err
}

// Read reads and validates a result. Its strings come from another machine, and have to be escaped before they are shown.
func Read(f io.Reader) (*Result, error) {
	r := new(Result)
	err := readJSON(f, r, &r.Version)
	namesValidTest := r.Test != "" && len(r.Test+r.Suite) <= maxName && fs.ValidPath(r.Package)
	switch {
	case err != nil:
		return nil, err
	case r.Version < 1 || r.ID == "" || !namesValidTest:
		return nil, errors.New("it lacks a valid version, id, package or test")
	case len(r.Failures) > MaxFailures:
		return nil, fmt.Errorf("it has more than %d failures", MaxFailures)
	}
	for i := range r.Failures {
		f := &r.Failures[i]
		if f.file, err = faultplan.Parse(fmt.Sprint("failure ", i+1), f.Plan); err != nil {
			return nil, err
		}
		artifactsElsewhere := f.Artifacts != "" && (!filepath.IsLocal(f.Artifacts) || filepath.Base(f.Artifacts) != f.Artifacts)
		if len(f.file.Format()) > faultplan.MaxSize/2 || artifactsElsewhere {
			return nil, fmt.Errorf("failure %d is too large, or has an artifacts path outside the shard's directory", i+1)
		}
		f.Plan, f.file.Known = nil, "" // only the user may mark a failure as known
	}
	return r, nil
}
