//go:build !distsim

package gotest

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/sys/testflag"
)

// replayed is the set of plan directories that calls of explore.Run have read, as slash-separated paths.
var replayed sync.Map

// reportOrphans prints the plans that no test has replayed, and reports whether that fails the run.
func reportOrphans() (fails bool) {
	whole := testflag.Value("run")+testflag.Value("skip")+testflag.Value("list") == ""
	for _, o := range orphans(os.DirFS(filepath.Join(source.WorkDir, packageHome().dir)), func(dir string) bool { _, ok := replayed.Load(dir); return ok }) {
		if o.testIsGone {
			fmt.Fprintf(os.Stderr, "explore: no test replays the plans in %s, because the package has no %s: move them to the directory of the renamed test, or delete them\n", o.dir, o.test)
			fails = fails || whole
		} else if whole && testflag.Value("short") == "" && subtestsRun.lacks(o.dir) { // otherwise the plans are skipped with their test
			gap := evidence.Plan.Unmet("", evidence.Always, "no subtest replays the plans in "+o.dir+", as after a rename")
			fails = account.SettleAfterTests(o.test, gap) || fails
		}
	}
	return fails
}

// subtestsRun knows the subtests that have run, once some test has called explore.Run.
var subtestsRun roll

// A roll reads the names of subtests from package testing, which has no API for that.
type roll struct{ any atomic.Pointer[testing.T] }

func (r *roll) watch(t testing.TB) {
	if t, ok := t.(*testing.T); ok {
		r.any.Store(t)
	}
}

// lacks reports whether a directory of plans belongs to no subtest, although its parent has run others that search. Call it after the
// tests.
func (r *roll) lacks(dir string) bool {
	hasSibling := false
	for other := range replayed.Range {
		hasSibling = hasSibling || path.Dir(other.(string)) == path.Dir(dir)
	}
	isTop := path.Dir(dir) == filepath.ToSlash(corpus.Root)
	names, ok := scope.Subtests(r.any.Load())
	return ok && hasSibling && !isTop && !slices.ContainsFunc(names, func(name string) bool { return filepath.ToSlash(corpus.Dir(name)) == dir })
}

// An orphan is a directory of plans that was not replayed.
type orphan struct {
	dir, test  string
	testIsGone bool // if false, the test may have been skipped, or may need a build tag
}

// orphans returns the plan directories of a package that were not replayed.
func orphans(pkg fs.FS, wasReplayed func(dir string) bool) (all []orphan) {
	sources := sync.OnceValue(func() (text []byte) {
		files, _ := fs.Glob(pkg, "*_test.go")
		for _, file := range files {
			source, _ := fs.ReadFile(pkg, file)
			text = append(text, source...)
		}
		return text
	})
	root := filepath.ToSlash(corpus.Root)
	fs.WalkDir(pkg, root, func(name string, d fs.DirEntry, err error) error {
		dir := path.Dir(name)
		test, _, _ := strings.Cut(strings.TrimPrefix(dir, root+"/"), "/")
		known := func(o orphan) bool { return o.dir == dir }
		isPlan := err == nil && path.Ext(name) == ".json" && strings.HasPrefix(test, "Test")
		if isPlan && !wasReplayed(dir) && !slices.ContainsFunc(all, known) {
			all = append(all, orphan{dir, test, sources() != nil && !bytes.Contains(sources(), []byte("func "+test+"("))})
		}
		return nil
	})
	return all
}
