package distkit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/remote"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/inspect"
	"github.com/distkit/dist/internal/sys/lockfile"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/sys/usersocket"
)

// A leftover is something of this user's that dist has made, that nobody uses
// any more, and that proves to be both. Its JSON form is documented in
// docs/reference/commands.md.
type leftover struct {
	Kind      string   `json:"kind"` // run | test | owner | build | container
	Path      string   `json:"path"`
	Processes []string `json:"processes,omitempty"`
	Error     string   `json:"error,omitempty"` // why it could not be removed

	remove func() error
}

func (l *leftover) String() string {
	text := l.Path
	if len(l.Processes) > 0 {
		text += ", " + strings.Join(l.Processes, ", ")
	}
	return text
}

// kindWords say what is left over of what.
var kindWords = map[string]string{
	"run":   "of a test binary that was killed",
	"test":  "of a distkit test that was killed",
	"owner": "of a killed process that owned clusters",
	"build": "a build that has not been used recently",

	"container": "of a test binary that was killed together with its engine",
}

// errInUse is the end of a leftover that somebody has begun to use again.
var errInUse = errors.New("in use by now")

// findLeftovers looks, and changes nothing.
func findLeftovers(ctx context.Context, d *daemon) ([]*leftover, error) {
	found := d.leftovers(ctx)
	runs, err := process.Leftovers()
	for _, r := range runs {
		path := r.Dir
		if path == "" {
			path = r.Entry
		}
		found = append(found, &leftover{Kind: "run", Path: path, Processes: r.Processes, remove: unlessInUse(r.Remove)})
	}
	found = append(found, deadTests(os.Getenv("GOTMPDIR"))...)
	owners, ownersErr := remote.Registry.Dead()
	for _, file := range owners {
		found = append(found, &leftover{Kind: "owner", Path: file, remove: unlessInUse(func() bool { return usersocket.RemoveDead(file) })})
	}
	asked, askedErr := inspect.Registry.Dead()
	for _, file := range asked {
		found = append(found, &leftover{Kind: "run", Path: file, remove: unlessInUse(func() bool { return usersocket.RemoveDead(file) })})
	}
	for _, dir := range gobuild.OldBuilds() {
		found = append(found, &leftover{Kind: "build", Path: dir, remove: unlessInUse(func() bool { return gobuild.RemoveOld(dir) })})
	}
	return found, errors.Join(err, ownersErr, askedErr)
}

// unlessInUse is for what can be in use by now.
func unlessInUse(remove func() bool) func() error {
	return func() error {
		if !remove() {
			return errInUse
		}
		return nil
	}
}

// The directory of a dist test has a file that is locked as long as the command
// lives. That it can be locked proves that the command is gone; a directory
// without one proves nothing.
const (
	testDirPrefix = "dist-test-"
	testLock      = "lock"
)

// makeTestDir makes the directory of a dist test, in some directory or with "" in the usual one. It first removes those of commands
// that were killed: they may hold the test binaries of a whole module, and few users run distkit clean.
func makeTestDir(parent string) (dir string, lock *lockfile.File, err error) {
	removeDeadTests(parent)
	if dir, err = os.MkdirTemp(parent, testDirPrefix); err != nil {
		return "", nil, err
	}
	return lockTestDir(dir)
}

// makeSteadyTestDir is like makeTestDir, but the name is the same as in the last run, unless that is taken:
// it becomes the GOTMPDIR of go test, which caches the result of a test that uses t.TempDir only for the same value.
func makeSteadyTestDir(parent string) (dir string, lock *lockfile.File, err error) {
	removeDeadTests(parent)
	const steadyNames = 8
	for n := range steadyNames {
		dir = filepath.Join(cmp.Or(parent, os.TempDir()), fmt.Sprintf("%s%d-%d", testDirPrefix, os.Getuid(), n))
		if os.Mkdir(dir, 0o700) == nil {
			return lockTestDir(dir)
		}
	}
	return makeTestDir(parent)
}

func removeDeadTests(other string) {
	for _, dead := range deadTests(other) {
		dead.remove() // distkit clean reports what cannot be removed
	}
}

func lockTestDir(dir string) (_ string, lock *lockfile.File, err error) {
	if lock, err = lockfile.Create(dir, testLock, nil); err != nil {
		os.RemoveAll(dir)
		return "", nil, err
	}
	return dir, lock, nil
}

// deadTests finds the directories of dist tests that were killed, in the usual directory and in another, unless that is "".
func deadTests(other string) []*leftover {
	var dirs []string
	for _, parent := range []string{os.TempDir(), cmp.Or(other, os.TempDir())} {
		matches, _ := filepath.Glob(filepath.Join(escapeGlob(parent), testDirPrefix+"*"))
		dirs = append(dirs, matches...)
	}
	slices.Sort(dirs)
	var found []*leftover
	for _, dir := range slices.Compact(dirs) {
		release := claimTest(dir)
		if release == nil {
			continue
		}
		release()
		found = append(found, &leftover{Kind: "test", Path: dir, remove: func() error {
			release := claimTest(dir)
			if release == nil {
				return errInUse
			}
			defer release()
			return nodefiles.RemoveAll(dir)
		}})
	}
	return found
}

// claimTest takes over the directory of a dist test that has ended; nil if it is
// no such directory.
func claimTest(dir string) (release func()) {
	name := filepath.Join(dir, testLock)
	if !isOurs(dir, fs.ModeDir|0o700) || !isOurs(name, 0) {
		return nil
	}
	release, err := lockfile.Claim(name)
	if err != nil {
		return nil
	}
	return release
}

// isOurs reports whether a file is this user's and of this mode, where 0 is any
// regular file.
func isOurs(name string, mode fs.FileMode) bool {
	info, err := os.Lstat(name)
	if err != nil || !ownedByUs(info) {
		return false
	}
	if mode == 0 {
		return info.Mode().IsRegular()
	}
	return info.Mode() == mode
}

// escapeGlob is for directories whose names are patterns by accident.
func escapeGlob(dir string) string {
	if os.PathSeparator == '\\' {
		return dir
	}
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(dir)
}
