// Package shard has the result of one search on one machine as data, and adds such results up.
//
// Shards need no coordinator: each draws its own seeds, and keeps its file current. Merging is a union of sets, so
// neither the order nor the grouping of its input matters.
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

	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

// FileName is that of a result, in a directory of its own among the artifacts.
const FileName = "search.json"

// ProblemName is that of a file with what a result cannot say, such as the panic that has ended its process. Unless it is
// empty, the shards do not pass.
const ProblemName = "search-problem.txt"

// SetProblem replaces the ProblemName of a directory.
func SetProblem(dir, text string) error {
	return os.WriteFile(filepath.Join(dir, ProblemName), []byte(text), 0o600)
}

// Version is the version of the format that this release writes, and the newest that it reads.
const Version = 1

// Limits of a result.
const (
	MaxSize     = 8 << 20 // bytes
	MaxFailures = 100
)

// A Result is what one call of explore.Run has found so far. docs/reference/shards.md describes its JSON.
type Result struct {
	Version  int    `json:"version"`
	ID       string `json:"id"`       // random
	Sequence int    `json:"sequence"` // of two copies, the one with the higher number is later

	Package string `json:"package"`
	Test    string `json:"test"`
	Code    string `json:"code,omitempty"` // see Fingerprint

	Seed     uint64        `json:"seed,string"`
	Elapsed  time.Duration `json:"elapsed"`
	Finished bool          `json:"finished"`         // it has had all its time, or enough failures
	Verdict  string        `json:"verdict"`          // the name of the judge.Verdict of its search, were that to end now
	Reason   string        `json:"reason,omitempty"` // for one that is no pass and no failure
	Hung     bool          `json:"hung,omitempty"`   // see search.Tally.MayHang
	Totals   search.Totals `json:"totals"`

	Replays  []Replay  `json:"replays,omitempty"`
	Failures []Failure `json:"failures,omitempty"`

	Path string `json:"-"` // of the file that it was read from
}

// A Replay is what came of a saved plan.
type Replay struct {
	Name    string `json:"name"` // of its file
	Known   string `json:"known,omitempty"`
	Verdict string `json:"verdict"`          // "known" also if another trial has had its known failure
	Unsure  bool   `json:"unsure,omitempty"` // its pass says little
}

// A Failure is one that no plan marks as known.
type Failure struct {
	Plan      json.RawMessage `json:"plan"`                // as it would be saved
	Artifacts string          `json:"artifacts,omitempty"` // the name of a directory beside that of the result

	file faultplan.File
}

// Text returns the first line of a failure that has been read.
func (f Failure) Text() string { return f.file.Failure }

// FailsTest reports whether the result explains why its test has failed.
func (r *Result) FailsTest() bool {
	return len(r.Failures) > 0 || slices.ContainsFunc(r.Replays, Replay.isInconclusive) ||
		r.Finished && r.Verdict != judge.Passed.String() && r.Verdict != judge.Skipped.String()
}

// Write replaces the file in dir. A process that is killed meanwhile leaves the old contents or the new.
func (r *Result) Write(dir string) error {
	r.Version = Version
	r.Sequence++
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return nodefiles.Write(filepath.Join(dir, FileName), data, 0o600, -1, -1)
}

// Read returns a valid result. Its texts are those of another machine, and still have to be escaped.
func Read(f io.Reader) (*Result, error) {
	data, err := io.ReadAll(io.LimitReader(f, MaxSize+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxSize {
		return nil, fmt.Errorf("it is larger than %d MiB", MaxSize>>20)
	}
	r := new(Result)
	switch err := json.Unmarshal(data, r); {
	case r.Version > Version:
		return nil, fmt.Errorf("it has version %d, and this release reads up to %d: upgrade github.com/distkit/dist", r.Version, Version)
	case err != nil:
		return nil, err
	case r.Version < 1 || r.ID == "" || r.Test == "" || !fs.ValidPath(r.Package):
		return nil, errors.New("it lacks a valid version, id, package or test")
	case len(r.Failures) > MaxFailures:
		return nil, fmt.Errorf("it has more than %d failures", MaxFailures)
	}
	for i := range r.Failures {
		f := &r.Failures[i]
		if f.file, err = faultplan.Parse(fmt.Sprint("failure ", i+1), f.Plan); err != nil {
			return nil, err
		}
		if len(f.file.Format()) > faultplan.MaxSize/2 || f.Artifacts != "" && (!filepath.IsLocal(f.Artifacts) || filepath.Base(f.Artifacts) != f.Artifacts) {
			return nil, fmt.Errorf("failure %d is too large, or has its artifacts elsewhere", i+1)
		}
		f.Plan, f.file.Known = nil, "" // only the user accepts a failure
	}
	return r, nil
}
