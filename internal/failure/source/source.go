// Package source finds and reads the source files that stack traces name, with or without -trimpath. The files that
// it reads do not become inputs of Go's test cache. Sources are optional, so errors yield empty results.
package source

import (
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/sys/prebuilt"
	"github.com/distkit/dist/internal/sys/untracked"
)

var files sync.Map // of []string, by the name in the trace

// Lines returns the lines of a file, by its name in a stack trace; nil if the file cannot be found. It reads each file once, and
// not at all if the file has been edited since this process began: its lines may have moved.
func Lines(file string) []string {
	if lines, ok := files.Load(file); ok {
		return lines.([]string)
	}
	lines := prebuilt.Source(file)
	if path := here().find(file); lines == nil && path != "" && !isEdited(path) {
		lines = strings.Split(string(untracked.ReadFile(path)), "\n")
	}
	files.Store(file, lines)
	return lines
}

// Path returns the path of a file, by its name in a stack trace; "" if it cannot be found.
func Path(file string) string { return here().find(file) }

// WorkDir is the directory in which this process began. A test may change it later.
var WorkDir, _ = filepath.Abs(".")

var here = sync.OnceValue(func() *tree { return newTree(WorkDir) })

// PackageDir returns the directory of a package in the repository around WorkDir; "" if it is not there.
func PackageDir(importPath string) string { return here().inModule(importPath) }

var began = time.Now()

// isEdited reports whether a file was modified since this process began. It ignores a time in the future, which comes from
// another machine's clock.
func isEdited(path string) bool {
	modified := untracked.ModTime(path)
	return modified.After(began) && modified.Before(time.Now())
}
