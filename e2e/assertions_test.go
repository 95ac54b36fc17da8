//go:build linux

package e2e_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

func TestAssertions(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	twice := []string{
		`node-1 broke an assertion +\[DIST-NODE-ASSERTION\]\s+cause: +the assertion Always\("stock"\) failed at a.go:7`,
		`FAIL: TestAssert\w+/first`, `FAIL: TestAssert\w+/second`, `PASS: TestAssert\w+/innocent`,
	}
	for _, test := range []struct {
		name, env, run string
		want           []string
	}{
		{"reused program", "", "Program", append([]string{`: reused`}, twice...)},
		{"reusable test binary", "", "Binary", twice},
		{"restart", "", "Restarted", []string{`Always\("before"\)`, `Always\("after"\)`, `!may have been lost`}},
		{"while it stops", "DIST_CLUSTER_REUSE=never", "Stopping", []string{`Always\("leaving"\)`, `FAIL: TestAssertStopping`}},
		{"after the last test", "", "Stopping", []string{`Always\("leaving"\)`, `PASS: TestAssertStopping`}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			e2e.NewRun(t, e2e.Programs, test.env, "-test.v", "-test.run=TestAssert"+test.run).Check(t, 1, test.want...)
		})
	}
	t.Run("another user", func(t *testing.T) {
		t.Parallel()
		if os.Geteuid() != 0 {
			t.Skip("needs root")
		}
		r := e2e.NewRun(t, e2e.Programs, "DIST_PROGRAM_KV_USER=65534:65534", "-test.run=TestAssertRestarted")
		for _, dir := range []string{r.Tmp, filepath.Dir(r.Tmp)} {
			if err := os.Chmod(dir, 0o711); err != nil {
				t.Fatal(err)
			}
		}
		r.Check(t, 1, `Always\("before"\)`, `Always\("after"\)`)
	})
	t.Run("distkit up", func(t *testing.T) {
		t.Parallel()
		up := e2e.NewRun(t, e2e.Distkit, "", "up", "kept", "-nodes=1")
		up.Cmd.Dir, up.Cmd.Env = e2e.Programs.Dir(), append(up.Cmd.Env, e2e.Programs.PrebuiltPrograms(t)...)
		beside := func(b *e2e.Binary, args ...string) *e2e.Run {
			r := e2e.NewRun(t, b, "", args...)
			r.Cmd.Dir, r.Cmd.Env = e2e.Programs.Dir(), append(r.Cmd.Env, "XDG_CACHE_HOME="+up.Cache, "TMPDIR="+up.Tmp, "SUITE_PIDS="+up.PIDs)
			return r
		}
		defer func() { beside(e2e.Distkit, "down", "-all").Check(t, 0, `ended kept-`) }()
		if err := up.Cmd.Run(); err != nil {
			t.Fatalf("%v\n%s", err, up.Out.String())
		}
		beside(e2e.Programs, "-test.v", "-test.run=TestAssertProgram").Check(t, 1, append([]string{`owned by distkit up`, `!: started`}, twice...)...)
	})
}
