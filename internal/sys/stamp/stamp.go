// Package stamp reports whether files have changed since a build, without reading them.
package stamp

import (
	"os"
	"time"
)

// A Stamp holds metadata of a file that differs after the file has changed. A missing file has the zero Stamp.
type Stamp struct {
	Size    int64
	Time    time.Time
	Changed time.Time // see changed
}

// Of returns the stamp of a file or directory.
func Of(name string) Stamp {
	info, err := os.Stat(name)
	if err != nil {
		return Stamp{}
	}
	s := Stamp{info.Size(), info.ModTime(), changed(name)}
	if info.IsDir() {
		s.Size = 0 // the size of a directory is an internal detail of the file system
	}
	return s
}

// A Set has the stamps of files by name. It can be stored as JSON.
type Set map[string]Stamp

// Take returns the stamps of the inputs of a build that began at a given time. It returns nil if an input may have been edited
// since, as far as the clock of the file system can tell.
func Take(names []string, begin time.Time) Set {
	set := make(Set, len(names))
	for _, name := range names {
		if set[name] = Of(name); begin.Sub(set[name].Time) < 2*time.Second {
			return nil
		}
	}
	return set
}

// Unchanged reports whether the set has files, and all are as they were.
func (s Set) Unchanged() bool {
	for name, seen := range s {
		if now := Of(name); !seen.Time.Equal(now.Time) || !seen.Changed.Equal(now.Changed) || seen.Size != now.Size {
			return false
		}
	}
	return len(s) > 0
}
