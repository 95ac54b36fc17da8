package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// TestAccessOfAnother runs commands and accesses files in a cluster that another process owns. The cluster's templates are
// large, and it no longer matches once a source of its "copy" setting has changed.
func TestAccessOfAnother(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.CopyFS(dir, os.DirFS(e2e.Programs.Dir())); err != nil {
		t.Fatal(err)
	}
	write("large", strings.Repeat("\xff", 6<<20)+"{{.Name}}")
	env := []string{
		"DIST_CONFIG=" + filepath.Join(dir, "distributed.toml"),
		`DIST_PROGRAM_COPIED_FILES={"seed/both"="` + dir + `/colour.txt", l1="` + dir + `/large", l2="` + dir + `/large", l3="` + dir + `/large"}`,
	}
	up := e2e.NewRun(t, e2e.Distkit, "", "up", "copied", "-nodes=1")
	up.Cmd.Env = append(up.Cmd.Env, env...)
	world := func(b *e2e.Binary, args ...string) *e2e.Run {
		r := e2e.NewRun(t, b, "", args...)
		r.Cmd.Dir, r.Cmd.Env = e2e.Programs.Dir(), append(append(r.Cmd.Env, env...), "XDG_CACHE_HOME="+up.Cache, "TMPDIR="+up.Tmp, "SUITE_PIDS="+up.PIDs)
		return r
	}
	up.Cmd.Dir = e2e.Programs.Dir()
	defer func() {
		world(e2e.Distkit, "down", "-all").Check(t, 0, `ended copied-`)
		up.Clean(t)
	}()
	if err := up.Cmd.Run(); err != nil {
		t.Fatalf("%v\n%s", err, up.Out.String())
	}
	world(e2e.Programs, "-test.run=^TestAccess(Program|Forgotten)$", "-test.v").Check(t, 0, `is up, owned by distkit up`, `!: started`)

	// A test with other variables starts its own cluster, or warns if it may not. Another shell makes no difference.
	with := func(variables ...string) *e2e.Run {
		r := world(e2e.Programs, "-test.run=^TestAccessForgotten$", "-test.v")
		r.Cmd.Env = append(r.Cmd.Env, variables...)
		return r
	}
	with("KV_ENGINE=hunter2").Check(t, 0, `: started`, `is not used: started with an environment that differs in KV_ENGINE \(`, `!hunter2`)
	with("KV_ENGINE=hunter2", "DIST_CLUSTER_MODE=manual").Check(t, 0, `dist: warning: .* differs in KV_ENGINE \(`, `!: started`, `!hunter2`)
	with("SHLVL=7", "TMUX_PANE=%3").Check(t, 0, `is up, owned by distkit up`, `!: started`, `!differs`)

	write("seed/sql/2.sql", "")
	world(e2e.Programs, "-test.run=^TestAccessForgotten$", "-test.v").Check(t, 0, `: started`, `is not used: the files listed in .copy.`)
}
