package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/fault/clock"
	"github.com/distkit/dist/internal/sys/launcher"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

var clocks = e2e.Tests("testdata/clocks")

func TestClocks(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	if err := clock.Check(clock.Setting{Rate: 2}, 0); err != nil {
		t.Skip(err)
	}
	t.Run("ordinary user", func(t *testing.T) {
		t.Parallel()
		asOrdinaryUser(t, e2e.NewRun(t, clocks, "", "-test.v")).Check(t, 0, `PASS: TestStep`, `PASS: TestNotDumpable`,
			`rate set to 2: the clock rate applies only to Go programs, not to process \d+ \(sleep\)`, `a clock rate does not apply to .*nanosleep`,
			`slows down every system call of a node in which \S+ has a seccomp filter of its own`)
		e2e.NewRun(t, clocks, "", "-test.v", "-test.run=^TestSystemCallsWithDisk$").Check(t, 0, `!slows down`)
		for test, env := range map[string]string{"^TestSystemCallsWithNetwork$": "", "^TestSearch$": "DIST_EXPLORE=300ms"} {
			out := asOrdinaryUser(t, e2e.NewRun(t, clocks, env, "-test.v", "-test.run="+test)).Check(t, 0, `!slows down`)
			if n := strings.Count(out, "does not move file timestamps"); n != 1 {
				t.Errorf("the log names the limits of a clock fault %d times, want once:\n%s", n, out)
			}
		}
		asOrdinaryUser(t, e2e.NewRun(t, clocks, "BYPASS=1", "-test.run=Bypassed")).Check(t, 1,
			`DIST-FAULT-INEFFECTIVE`, `a process of node-1 bypassed its clock fault: process \d+ \(date\)`, `dumpable`)
	})
	t.Run("root", func(t *testing.T) {
		t.Parallel()
		if os.Geteuid() != 0 {
			t.Skip("this takes root")
		}
		open := e2e.NewRun(t, clocks, "", "-test.v", "-test.run=Nobody|PowerOff")
		os.Chmod(filepath.Dir(open.Tmp), 0o755) // for the node's user
		open.Check(t, 0, `PASS: TestRestartAsNobody`)

		// Root in a container lacks this capability.
		r := e2e.NewRun(t, clocks, "", "-test.v", "-test.run=Nobody")
		launcher.OnDisposableThread(func() {
			unix.Prctl(unix.PR_CAPBSET_DROP, unix.CAP_SYS_PTRACE, 0, 0, 0)
			r.Cmd.Run()
		})
		r.CheckEnded(t, 0, `PASS: TestRestartAsNobody`)
	})
	t.Run("namespaces", func(t *testing.T) {
		t.Parallel()
		needNamespaces(t)
		e2e.NewRun(t, clocks, "DIST_NETWORK_FAULTS=namespaces", "-test.v", "-test.run=WithNetwork").Check(t, 0, `network faults by namespaces`, `clock stepped by`)
	})
	t.Run("distkit up", func(t *testing.T) {
		t.Parallel()
		up := e2e.NewRun(t, e2e.Distkit, "", "up", "kept", "-nodes=1")
		up.Cmd.Dir = clocks.Dir()
		beside := func(b *e2e.Binary, args ...string) *e2e.Run {
			r := e2e.NewRun(t, b, "", args...)
			r.Cmd.Dir, r.Cmd.Env = clocks.Dir(), append(r.Cmd.Env, "XDG_CACHE_HOME="+up.Cache, "TMPDIR="+up.Tmp, "SUITE_PIDS="+up.PIDs)
			return r
		}
		defer func() { beside(e2e.Distkit, "down", "-all").Check(t, 0, `ended kept-`) }()
		if err := up.Cmd.Run(); err != nil {
			t.Fatalf("%v\n%s", err, up.Out.String())
		}
		beside(clocks, "-test.v", "-test.run=ReuseProgram").Check(t, 0, `is up, owned by distkit up`, `!: started`)
	})
}

// asOrdinaryUser makes a run use the user nobody if it would run as root. Root's own files may then be inaccessible.
func asOrdinaryUser(t *testing.T, r *e2e.Run) *e2e.Run {
	t.Helper()
	if os.Geteuid() != 0 {
		return r
	}
	const nobody = 65534
	dir := t.TempDir()
	for _, err := range []error{
		os.CopyFS(dir, os.DirFS(r.Cmd.Dir)), os.Chmod(filepath.Dir(dir), 0o755), os.RemoveAll(filepath.Join(r.Cache, "dist")),
		os.Chown(dir, nobody, nobody), os.Chown(r.Cache, nobody, nobody), os.Chown(r.Tmp, nobody, nobody),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	r.Cmd.Dir, r.Cmd.Env = dir, append(r.Cmd.Env, "HOME="+dir)
	r.Cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	return r
}
