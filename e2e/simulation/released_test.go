//go:build linux && (amd64 || arm64)

package simulation

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist/e2e"
)

var releasedSearches = e2e.Tests("testdata/released/c6e1504b/search")

// newReleasedProject returns a project with copies of the plans of c6e1504b, because a replay may rewrite a plan to shrink it.
func newReleasedProject(t *testing.T) project {
	p := newProject(t, releasedSearches)
	plans := os.DirFS(filepath.Join(releasedSearches.Dir(), "testdata"))
	if err := os.CopyFS(filepath.Join(p.dir, "testdata"), plans); err != nil {
		t.Fatal(err)
	}
	return p
}

// The simulated plans of c6e1504b keep their meaning. Their fingerprints may change between releases.
func TestReleasedPlans(t *testing.T) {
	t.Parallel()
	const noShrink = "DIST_EXPLORE_SHRINK=0 "
	passesOnceFixed := func(p project, plan string) {
		p.t.Helper()
		for _, env := range []string{"FIXED=1", "FIXED=1 DIST_STRICT=1"} {
			p.run(plan, env, 0, `--- PASS: `+plan, `hits: .*kill`)
		}
	}
	t.Run("origin", func(t *testing.T) {
		const plan = "TestOrigin/d91c1999"
		p := newReleasedProject(t)
		p.run(plan, noShrink, 1, `the saved plan fails`, `the value is lost`, `simulated`)
		passesOnceFixed(p, plan)
	})
	t.Run("known", func(t *testing.T) {
		const plan = "TestKnown/fecf7842"
		p := newReleasedProject(t)
		for _, env := range []string{"", "DIST_STRICT=1"} {
			p.run(plan, env, 0, `--- SKIP: `+plan, `a restart trips over the lock file`)
		}
		passesOnceFixed(p, plan)
		// The mark does not cover another panic in the same function.
		p.run(plan, noShrink+"OTHER=1", 1, `--- FAIL: `+plan, `the index is corrupt`)
	})
}
