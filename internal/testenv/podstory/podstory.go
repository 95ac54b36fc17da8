// Package podstory tests distkit search -pods from the outside, in the same way on local pods and on Kubernetes.
package podstory

import (
	"bytes"
	"embed"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
)

//go:embed testdata
var project embed.FS

// A Cluster is where the pods are.
type Cluster struct {
	Env    []string         // selects it
	Pods   func() []string  // returns the pods that the command has created
	Delete func(pod string) // does not wait
}

// waitTimeout is enough to compile and link on a busy machine.
const waitTimeout = 5 * time.Minute

// Run searches a module that it writes to dir, with the executable distkit and the dist in repository.
func Run(t *testing.T, distkit, repository, dir string, c Cluster) {
	files, err := fs.Sub(project, "testdata")
	must(t, err)
	must(t, os.CopyFS(dir, files))
	gomod, gosum, err := testenv.Module("example.com/m", repository)
	must(t, err)
	s := story{Cluster: c, distkit: distkit, dir: dir}
	for name, data := range map[string][]byte{"go.mod": gomod, "go.sum": gosum, "mode.txt": nil, "fixture.txt": nil} {
		must(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	must(t, os.Mkdir(filepath.Join(dir, "testdata"), 0o700))
	must(t, os.Symlink("../go.sum", filepath.Join(dir, "testdata/link")))
	if out, err := s.command("go", "tool", "distgen", ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	t.Run("a correct server passes", func(t *testing.T) {
		s.start(t, "-for=1s", "-copy=fixture.txt").end(t, 0, `passed: 1 search, 2 shards`, `preempt`)
	})
	t.Run("a test that lacks a file does not", func(t *testing.T) {
		s.start(t, "-for=1h").end(t, 2, `stat fixture.txt: no such file`, `not checked`)
	})
	t.Run("kill -9 leaves no pod", func(t *testing.T) {
		r := s.start(t, "-for=1h", "-copy=fixture.txt")
		r.await(t, `(?s) searches .* searches `)
		must(t, r.cmd.Process.Kill())
		r.end(t, -1)
	})
	t.Run("a race is found although a pod is deleted", s.findRace)
}

type story struct {
	Cluster
	distkit, dir string
}

func (s story) findRace(t *testing.T) {
	must(t, os.WriteFile(filepath.Join(s.dir, "mode.txt"), []byte("racy"), 0o600))
	r := s.start(t, "-for=1h", "-copy=fixture.txt")
	r.await(t, `starting 2 pods`)
	server := filepath.Join(s.dir, "server")
	must(t, os.Rename(server, server+"-hidden")) // local pods could read it
	r.await(t, `(?s)has found a failure.*has found a failure`)
	s.Delete(s.Pods()[0])
	r.await(t, `(?s)is lost.* searches TestRace for 5\dm`)
	must(t, os.Rename(server+"-hidden", server))
	must(t, r.cmd.Process.Signal(os.Interrupt))
	r.end(t, 1, `new: TestRace: .*two workers inside`, `failed: 1 search, [23] shards`)

	_, err := os.Stat(filepath.Join(r.results, "failure-1.html"))
	must(t, err)
	plans, _ := filepath.Glob(filepath.Join(s.dir, "testdata/dist/TestRace/*"))
	if len(plans) != 1 {
		t.Fatalf("the saved plans are %q, want one", plans)
	}
	if plan, _ := os.ReadFile(plans[0]); !bytes.Contains(plan, []byte("if inside.Add(1) > 1 { … panic")) {
		t.Errorf("the failure's identity lacks its statement:\n%s", plan)
	}
	out, _ := s.command("go", "test", "-vet=off", "-skip=/search").CombinedOutput()
	if !bytes.Contains(out, []byte("--- FAIL: TestRace/")) || !bytes.Contains(out, []byte("panic: two workers inside")) {
		t.Errorf("the plan does not fail on this machine:\n%s", out)
	}
}

func (s story) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir = s.dir
	cmd.Env = slices.Concat(os.Environ(), s.Env, []string{"PWD=" + s.dir, "GOWORK=off", "GITHUB_STEP_SUMMARY=", "DIST_SEED=", "DIST_EXPLORE_SHRINK=0"})
	return cmd
}

// A run is one distkit search.
type run struct {
	story
	cmd          *exec.Cmd
	results, log string
	exited       chan struct{}
}

func (s story) start(t *testing.T, flags ...string) *run {
	r := &run{story: s, results: t.TempDir(), log: filepath.Join(t.TempDir(), "log"), exited: make(chan struct{})}
	out, err := os.Create(r.log)
	must(t, err)
	defer out.Close()
	r.cmd = s.command(s.distkit, append([]string{"search", "-pods=2", "-o", r.results}, flags...)...)
	r.cmd.Stdout, r.cmd.Stderr = out, out
	must(t, r.cmd.Start())
	go func() {
		defer close(r.exited)
		r.cmd.Wait()
	}()
	t.Cleanup(func() {
		r.cmd.Process.Kill()
		<-r.exited
		t.Logf("%s:\n%s", r.cmd, r.output())
	})
	return r
}

func (r *run) output() []byte {
	out, _ := os.ReadFile(r.log)
	return out
}

// await returns when the output matches a pattern.
func (r *run) await(t *testing.T, pattern string) {
	t.Helper()
	want, timeout := regexp.MustCompile(pattern), time.After(waitTimeout)
	for over := false; !want.Match(r.output()); {
		if over {
			t.Fatalf("the output lacks %q", pattern)
		}
		select {
		case <-r.exited:
			over = true
		case <-timeout:
			over = true
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// end checks the exit status and the output, and that no pod is left.
func (r *run) end(t *testing.T, status int, patterns ...string) {
	t.Helper()
	select {
	case <-r.exited:
	case <-time.After(waitTimeout):
		t.Fatal("the command does not exit")
	}
	if got := r.cmd.ProcessState.ExitCode(); got != status {
		t.Errorf("exit status %d, want %d", got, status)
	}
	for _, pattern := range patterns {
		r.await(t, pattern)
	}
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if left := r.Pods(); len(left) > 0 {
			t.Errorf("pods are left: %q", left)
		}
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
