package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/lineage"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

// TestDaemonAtOnce: a program is found even if it daemonizes before it can be inspected, and clears its environment.
func TestDaemonAtOnce(t *testing.T) {
	t.Parallel()
	setsid, err := exec.LookPath("setsid")
	if err != nil {
		t.Skip(err)
	}
	e := New()
	defer e.Close()
	nap := fmt.Sprint(100000 + os.Getpid())
	untraced := untracedEnv(t)
	for i := range 20 {
		n, err := e.Run(t.Context(), engine.Command{Path: []string{"/usr/bin/env", untraced}[i%2], Args: []string{"-i", setsid, "-f", "/bin/sleep", nap}, Dir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		<-n.Done()
		if exit := n.Exit(); exit.Code != 0 {
			t.Fatal(exit.String())
		}
		e.Sweep([]engine.Node{n})
	}
	pids, err := host.PIDs()
	if err != nil {
		t.Fatal(err)
	}
	for _, pid := range pids {
		if what := describe(pid); strings.Contains(what, "sleep "+nap) {
			t.Errorf("%s is left", what)
			syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

// untracedEnv returns a setuid copy of env, which is started as all programs are where ptrace is forbidden.
func untracedEnv(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "env")
	if out, err := exec.Command("install", "-m", "4755", "/usr/bin/env", path).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return path
}

func TestUntracedStart(t *testing.T) {
	state(t)
	e, env := open(t), untracedEnv(t)
	dir := filepath.Dir(env)
	n, err := e.Run(t.Context(), engine.Command{Path: env, Args: []string{"/bin/sh", "-c", `echo "$WORD"; ls`}, Env: []string{"WORD=hello"}, Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	<-n.Done()
	if got := strings.Join(engine.LogTail(n), " "); got != "hello env" {
		t.Errorf("the program printed %q, want its variable and the file in its directory", got)
	}

	if err := os.WriteFile(env, []byte("no executable"), 0); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(env, 0o755|os.ModeSetuid); err != nil {
		t.Fatal(err)
	}
	if _, err := e.Run(t.Context(), engine.Command{Path: env, Dir: dir}); !errors.Is(err, syscall.ENOEXEC) {
		t.Errorf("starting a text file: %v", err)
	}
}

func TestMarks(t *testing.T) {
	run := nodefiles.NewRunID()
	of, others := ofRun(run), ofRun(nodefiles.NewRunID())
	for _, seq := range []int{0, 1, 1 << 21} {
		id := fmt.Sprintf("%s/%d", run, seq)
		mark := lineage.MarkFor(id)
		if !of.marked(mark) || others.marked(mark) {
			t.Errorf("the mark of %s, %x, is not that of its run alone", id, mark)
		}
		if !ofNodes("x/1", id).marked(mark) || ofNodes(fmt.Sprintf("%s/%d", run, seq+1)).marked(mark) {
			t.Errorf("the mark of %s, %x, is not that of its node alone", id, mark)
		}
	}
}
