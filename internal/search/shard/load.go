package shard

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/text/excerpt"
)

// Limits on the total input of one merge.
const (
	MaxShards    = 20_000
	maxTotalSize = 512 << 20 // bytes
)

var errTooMuch = fmt.Errorf("more than %d results or %d MiB of them: merge fewer directories at a time", MaxShards, maxTotalSize>>20)

// Input is what the shards have left for a merge.
type Input struct {
	Results  []*Result // each shard once, in the order of their IDs
	Rosters  []*Roster // each with an item for every planned search that has no result
	Problems []string  // the damaged files, and the directories that have no result
}

// Load reads the files below some directories. It follows no symbolic link within them.
func Load(dirs ...string) (Input, error) {
	l := loader{byID: make(map[string]*Result), rosters: make(map[string]*Roster), begun: make(map[searchIn]bool)}
	for _, dir := range dirs {
		before := l.found()
		err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
			return l.visit(filepath.Join(dir, name), d, err)
		})
		if err != nil {
			return Input{}, err
		}
		if l.found() == before {
			l.problems = append(l.problems, fmt.Sprintf("%s has no %s: did its search start, with DIST_EXPLORE and DIST_ARTIFACTS_DIR set?", dir, FileName))
		}
	}
	slices.Sort(l.problems)
	in := Input{Problems: slices.Compact(l.problems)}
	in.Results = slices.SortedFunc(maps.Values(l.byID), func(a, b *Result) int { return strings.Compare(a.ID, b.ID) })
	for dir, r := range l.rosters {
		for _, test := range r.Planned {
			if !l.begun[searchIn{test, dir}] {
				r.AddEvidence(test, evidence.Search.Unmet("start", evidence.Always, "it has not been searched in "+dir))
			}
		}
		in.Rosters = append(in.Rosters, r)
	}
	return in, nil
}

// A searchIn is a test, and a directory above one of its results.
type searchIn struct{ test, dir string }

type loader struct {
	byID        map[string]*Result
	rosters     map[string]*Roster // by directory
	begun       map[searchIn]bool
	rosterFiles int // unlike rosters, it counts a directory that is given twice
	problems    []string
	files       int
	size        int64
}

// found grows with each file that a merge has a use for.
func (l *loader) found() int { return l.files + l.rosterFiles + len(l.problems) }

func (l *loader) visit(path string, d fs.DirEntry, err error) error {
	switch {
	case err != nil:
		l.problems = append(l.problems, fmt.Sprintf("%s cannot be read: %v", path, cmp.Or(errors.Unwrap(err), err)))
		return nil
	case d.IsDir():
		if _, err := os.Lstat(filepath.Join(path, events.FileName)); err == nil { // a trial's artifacts, with the files of its nodes
			return fs.SkipDir
		}
		return nil
	case d.Name() == ProblemName:
		if info, err := d.Info(); err != nil || info.Size() > 0 {
			l.problems = append(l.problems, fmt.Sprintf("a search has crashed, or has not run: %s (see %s)", firstLine(path, d), path))
		}
		return nil
	case d.Name() == FileName:
		l.files++
		err = l.read(path, d, l.addResult)
	case d.Name() == RosterName:
		l.rosterFiles++
		err = l.read(path, d, l.addRoster)
	}
	if max(l.files, l.rosterFiles) > MaxShards || l.size > maxTotalSize {
		return errTooMuch
	}
	if err != nil {
		l.problems = append(l.problems, fmt.Sprintf("%s is damaged: %v", path, err))
	}
	return nil
}

func (l *loader) addResult(f *os.File) error {
	r, err := Read(f)
	if err != nil {
		return err
	}
	if l.byID[r.ID] == nil || l.byID[r.ID].Sequence < r.Sequence {
		r.Path, l.byID[r.ID] = f.Name(), r
	}
	for dir := filepath.Dir(f.Name()); !l.begun[searchIn{r.Test, dir}]; dir = filepath.Dir(dir) { // the root is its own parent
		l.begun[searchIn{r.Test, dir}] = true
	}
	return nil
}

func (l *loader) addRoster(f *os.File) error {
	r, err := readRoster(f)
	if err == nil {
		l.rosters[filepath.Dir(f.Name())] = r
	}
	return err
}

// firstLine returns the first line of a regular file, and "" for any other kind of file.
func firstLine(path string, d fs.DirEntry) string {
	if !d.Type().IsRegular() {
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, 1<<10))
	return excerpt.FirstLine(string(text))
}

func (l *loader) read(path string, d fs.DirEntry, add func(*os.File) error) error {
	info, err := d.Info()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() { // opening a named pipe would block
		return errors.New("it is not a regular file")
	}
	l.size += min(info.Size(), MaxSize)
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return add(f)
}
