//go:build linux

package e2e_test

import (
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
	"github.com/distkit/dist/runtime/manager"
)

// TestFailpointsOfAnother sets failpoints in a cluster that another process owns. That one cluster serves all the tests.
func TestFailpointsOfAnother(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	build := []string{"-ldflags=-s -w"} // as the tests are built
	if manager.RaceEnabled {
		build = append(build, "-race")
	}
	up := e2e.NewRun(t, e2e.Distkit, "", append([]string{"up", "failing", "-nodes=1", "--"}, build...)...)
	world := func(b *e2e.Binary, args ...string) *e2e.Run {
		r := e2e.NewRun(t, b, "", args...)
		r.Cmd.Dir, r.Cmd.Env = e2e.Programs.Dir(), append(r.Cmd.Env, "XDG_CACHE_HOME="+up.Cache, "TMPDIR="+up.Tmp, "SUITE_PIDS="+up.PIDs)
		return r
	}
	up.Cmd.Dir = e2e.Programs.Dir()
	defer func() {
		world(e2e.Distkit, "down", "-all").Check(t, 0, `ended failing-`)
		up.Clean(t)
	}()
	if err := up.Cmd.Run(); err != nil {
		t.Fatalf("%v\n%s", err, up.Out.String())
	}
	world(e2e.Programs, "-test.run=^TestFailpoint(Left|Gone|Schedule)$", "-test.v").Check(t, 0,
		`(?s)FailpointLeft.*: reused node-1 .*FailpointGone.*: reused node-1 `)
	world(e2e.Programs, "-test.run=^TestFailpointCrash$").Check(t, 1, `it panicked: a crash of its own`)
}
