package shard

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/distkit/dist/internal/failure/evidence"
)

// RosterName is the name of a roster's file. The results of its searches are below the same directory.
const RosterName = "searches.json"

// A Roster lists the searches in the source of one package. distkit search writes it before it begins any of them, so that a
// merge knows what is missing, whatever has ended the command. Its JSON is a stored format, like that of a [Result].
type Roster struct {
	Version       int                      `json:"version"`
	Package       string                   `json:"package"`
	Planned       []string                 `json:"planned,omitempty"` // the tests that have to leave a result
	EvidenceItems map[string]evidence.List `json:"owed,omitempty"`    // by test: what was found in the source, and whether it can run
}

// AddEvidence adds an item of a test.
func (r *Roster) AddEvidence(test string, item evidence.Item) {
	if r.EvidenceItems == nil {
		r.EvidenceItems = make(map[string]evidence.List)
	}
	r.EvidenceItems[test] = r.EvidenceItems[test].With(item)
}

// Write writes the roster's file in dir.
func (r *Roster) Write(dir string) error {
	r.Version = Version
	return writeJSON(filepath.Join(dir, RosterName), r)
}

func readRoster(f io.Reader) (*Roster, error) {
	r := new(Roster)
	if err := readJSON(f, r, &r.Version); err != nil {
		return nil, err
	}
	if r.Version < 1 || !fs.ValidPath(r.Package) {
		return nil, errors.New("it lacks a valid version or package")
	}
	slices.Sort(r.Planned)
	r.Planned = slices.Compact(r.Planned)
	return r, nil
}

// Skipped returns the gap of a search that was skipped.
func Skipped(reason string) evidence.Item {
	return evidence.Search.Unmet("", evidence.Machine, "the search was skipped: "+reason)
}
