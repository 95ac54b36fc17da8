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
	"github.com/distkit/dist/internal/text/excerpt"
)

// Limits on the total input of one merge.
const (
	MaxShards    = 20_000
	maxTotalSize = 512 << 20 // bytes
)

var errTooMuch = fmt.Errorf("more than %d results or %d MiB of them: merge fewer directories at a time", MaxShards, maxTotalSize>>20)

// Load reads the results below some directories, each shard once, in the order of their IDs. It follows no symbolic link within
// the directories. problems names the damaged files, and the directories that have no result.
func Load(dirs ...string) (results []*Result, problems []string, err error) {
	l := loader{byID: make(map[string]*Result)}
	for _, dir := range dirs {
		before := l.files + len(l.problems)
		err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
			return l.visit(filepath.Join(dir, name), d, err)
		})
		if err != nil {
			return nil, nil, err
		}
		if l.files+len(l.problems) == before {
			l.problems = append(l.problems, fmt.Sprintf("%s has no %s: did its search start, with DIST_EXPLORE and DIST_ARTIFACTS_DIR set?", dir, FileName))
		}
	}
	slices.Sort(l.problems)
	return slices.SortedFunc(maps.Values(l.byID), func(a, b *Result) int { return strings.Compare(a.ID, b.ID) }), slices.Compact(l.problems), nil
}

type loader struct {
	byID     map[string]*Result
	problems []string
	files    int
	size     int64
}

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
	case d.Name() != FileName:
		return nil
	}
	l.files++
	r, err := l.open(path, d)
	switch {
	case l.files > MaxShards || l.size > maxTotalSize:
		return errTooMuch
	case err != nil:
		l.problems = append(l.problems, fmt.Sprintf("%s is damaged: %v", path, err))
	case l.byID[r.ID] == nil || l.byID[r.ID].Sequence < r.Sequence:
		r.Path, l.byID[r.ID] = path, r
	}
	return nil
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

func (l *loader) open(path string, d fs.DirEntry) (*Result, error) {
	info, err := d.Info()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() { // opening a named pipe would block
		return nil, errors.New("it is not a regular file")
	}
	l.size += min(info.Size(), MaxSize)
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return Read(f)
}
