package artifacts

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/failure/events"
)

// Runs beyond these are removed, the oldest first.
const (
	MaxRuns  = 20
	MaxBytes = 100 << 20 // over all runs
)

// marker returns the path of the file that marks a directory as dist's own. The file is named after the directory, so a run that
// the user has renamed, or copied into a directory of their own, is not marked.
func marker(dir string) string { return filepath.Join(dir, "."+filepath.Base(dir)) }

func isMarked(dir string) bool {
	info, err := os.Lstat(marker(dir))
	return err == nil && info.Mode().IsRegular()
}

// recent is how old a run must be to be removed: its files have just been told
// of, and may be one of many packages' that have failed together.
const recent = time.Hour

// A Store has the files of one run. The zero Store keeps nothing. It is safe
// for concurrent use.
type Store struct {
	mu    sync.Mutex
	base  string
	why   error  // there is no base; nil if nobody has said anything
	name  string // of the run
	dir   string // "": not made yet
	taken *names // in dir; a pointer, as Store has to stay comparable

	refresh *time.Timer // of stayRecent; nil before the first directory
}

// Base is the directory below which runs have theirs: dir or, where that is "",
// one in the user's cache directory.
func Base(dir string) (string, error) {
	if dir != "" {
		return dir, nil
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find a place for artifacts: %w; name one by DIST_ARTIFACTS_DIR, or dir in [artifacts] of distributed.toml", err)
	}
	return filepath.Join(cache, "dist", "artifacts"), nil
}

// Of sets where the files go that are yet to be written: below base, in a
// directory that is named after the package. It makes nothing.
func (s *Store) Of(base, pkg string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.base != base {
		s.base, s.name, s.dir = base, cmp.Or(fileName(pkg), "tests"), ""
	}
}

// Nowhere says why there is no place for files, such as the error of Base. The run's directory, if
// there is one, is no longer kept from aging.
func (s *Store) Nowhere(why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.base, s.why = "", why
	if s.refresh != nil {
		s.refresh.Stop()
	}
}

// homeless is the error of a Store without a base.
func (s *Store) homeless() error {
	return cmp.Or(s.why, errors.New("no directory is configured"))
}

// Write adds a file to the run and returns its name. One that is there by that
// name is kept: the new one gets a number.
func (s *Store) Write(name string, data []byte) (string, error) {
	return s.write(name, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

func (s *Store) write(name string, write func(io.Writer) error) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.base == "" {
		return "", fmt.Errorf("keep %s: %w", name, s.homeless())
	}
	if err := s.open(); err != nil {
		return "", fmt.Errorf("keep %s: %w", name, err)
	}
	name = cmp.Or(fileName(name), "_")
	for {
		file := s.taken.claim(s.dir, name)
		f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if os.IsExist(err) {
			continue
		}
		if err == nil {
			err = write(f)
			err = cmp.Or(err, f.Close())
		}
		if err != nil {
			return "", fmt.Errorf("keep %s: %w", name, err)
		}
		return file, nil
	}
}

// Replace writes a file of the run, in place of one that is there by that name.
func (s *Store) Replace(name string, data []byte) error {
	dir, err := s.Dir()
	if err != nil {
		return fmt.Errorf("keep %s: %w", name, err)
	}
	if err := os.WriteFile(filepath.Join(dir, fileName(name)), data, 0o600); err != nil {
		return fmt.Errorf("keep %s: %w", name, err)
	}
	return nil
}

// Dir makes the run's directory, if it is not there, and returns its name.
func (s *Store) Dir() (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.base == "" {
		return "", fmt.Errorf("keep artifacts: %w", s.homeless())
	}
	if err := s.open(); err != nil {
		return "", fmt.Errorf("keep artifacts: %w", err)
	}
	return s.dir, nil
}

// open makes the run's directory if it is not there (it may have been removed
// by hand), and removes old ones.
func (s *Store) open() error {
	if s.dir != "" {
		if _, err := os.Stat(s.dir); err == nil {
			return nil
		}
	}
	if err := os.MkdirAll(s.base, 0o700); err != nil {
		return err
	}
	if crowded(s.base) {
		Prune(s.base)
	}
	dir, err := os.MkdirTemp(s.base, time.Now().Format(stamp)+"-"+s.name+"-")
	if err != nil {
		return err
	}
	// The marker is empty, so it is never half written. A kill before this line leaves an empty directory, which stays.
	if err := os.WriteFile(marker(dir), nil, 0o600); err != nil {
		os.Remove(dir)
		return err
	}
	s.dir, s.taken = dir, &names{}
	s.stayRecent(dir)
	return nil
}

// stayRecent has a run that goes on be recent, however long it adds nothing: other
// runs would remove what it has.
func (s *Store) stayRecent(dir string) {
	s.refresh = time.AfterFunc(recent/2, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		now := time.Now()
		if s.dir == dir && os.Chtimes(dir, now, now) == nil {
			s.stayRecent(dir)
		}
	})
}

// crowded reports whether there may be something to remove. To look at the sizes
// of few runs each time would cost more than they take.
func crowded(base string) bool {
	entries, err := os.ReadDir(base)
	return err == nil && len(entries) >= MaxRuns/2
}

// stamp begins the names of runs' directories, so that they sort by age.
const stamp = "dist-20060102-150405"

var runName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^dist-\d{8}-\d{6}-`)
})

// A Run is the directory of a run, which may still be going on.
type Run struct {
	Dir  string
	At   time.Time // when something was last added; of one that goes on, within the hour
	Size int64     // bytes in all

	// Events is the name of its file of events; "" if it has none.
	Events string
}

// Runs are those below a directory, the newest first. A directory that is not
// there has none. It goes by names, since downloaded runs and those of earlier releases have no marker.
func Runs(base string) ([]Run, error) { return list(base, func(string) bool { return true }) }

// list is Runs for the directories that a function selects.
func list(base string, selects func(dir string) bool) ([]Run, error) {
	entries, err := os.ReadDir(base)
	if err != nil && !os.IsNotExist(err) {
		return nil, fmt.Errorf("look for artifacts: %w", err)
	}
	var runs []Run
	for _, e := range entries {
		r := Run{Dir: filepath.Join(base, e.Name())}
		if !e.IsDir() || !runName().MatchString(e.Name()) || !selects(r.Dir) {
			continue
		}
		if info, err := e.Info(); err == nil {
			r.At = info.ModTime()
		}
		filepath.WalkDir(r.Dir, func(name string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return nil
			}
			info, err := d.Info()
			if err != nil {
				return nil
			}
			r.Size += info.Size()
			if info.ModTime().After(r.At) {
				r.At = info.ModTime()
			}
			if name == filepath.Join(r.Dir, events.FileName) {
				r.Events = name
			}
			return nil
		})
		runs = append(runs, r)
	}
	slices.SortStableFunc(runs, func(a, b Run) int { return b.At.Compare(a.At) })
	return runs, nil
}

// Prune removes the oldest runs in a directory that are too many or too large.
// What dist has not marked is neither counted nor removed. What is recent stays too.
func Prune(base string) {
	runs, _ := list(base, isMarked)
	// The results of a night's searches, and the runs that they name, are merged only when the last has ended.
	const day = 24 * time.Hour
	spared := recent
	for _, r := range runs {
		if strings.HasPrefix(filepath.Base(r.Dir)[len(stamp):], "-search-") && time.Since(r.At) < day {
			spared = day
		}
	}
	var size int64
	for i, r := range runs {
		size += r.Size
		if (i >= MaxRuns-1 || size > MaxBytes) && time.Since(r.At) > spared {
			remove(r.Dir)
		}
	}
}

// remove removes the directory of a run. The marker goes last, so that a later Prune finishes a removal that has been cut short.
func remove(dir string) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); path != marker(dir) {
			err = cmp.Or(err, os.RemoveAll(path))
		}
	}
	if err == nil {
		os.Remove(marker(dir))
		os.Remove(dir)
	}
}
