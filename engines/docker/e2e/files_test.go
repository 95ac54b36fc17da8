package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/engines/docker/e2e/images"
)

// modeOf returns the mode that a copy of a file of the checkout gets.
func modeOf(t *testing.T, name string) fs.FileMode {
	t.Helper()
	info, err := os.Stat(name)
	if err != nil {
		t.Fatal(err)
	}
	return info.Mode() &^ 0o022
}

//dist:nodes=1 program=seeded
func TestFilesBelongToTheUser(t *testing.T) {
	n := require(t).Node(0)
	dir := get(t, n, "/env/DIR")
	wants{
		"/stat" + dir:                       "drwx------ 1000:1000",
		"/stat" + dir + "/conf":             "drwx------ 1000:1000",
		"/stat" + dir + "/conf/server.conf": "-rw------- 1000:1000",
		"/stat/etc/server":                  "drwx------ 1000:1000",
		"/stat/etc/server/server.conf":      "-rw------- 1000:1000",
		"/stat/etc/passwd":                  "-rw-r--r-- 0:0",
		"/stat/seed/sub/run.sh":             fmt.Sprintf("%v 1000:1000", modeOf(t, "testdata/seed/sub/run.sh")),
		"/stat/seed/link":                   "Lrwxrwxrwx 1000:1000",
		"/file/seed/link":                   "{{ not a template\n",
		"/file/etc/plain.sql":               "{{ not a template\n",
		"/file" + dir + "/seed/plain.sql":   "{{ not a template\n",
	}.check(t, n)
	if etc := get(t, n, "/stat/etc"); !strings.HasSuffix(etc, " 0:0") {
		t.Errorf("a directory of the image has become %s", etc)
	}

	// An image that starts as root may switch to any user.
	if err := n.RestartAs(t.Context(), "seeded-root"); err != nil {
		t.Fatal(err)
	}
	wants{"/stat" + dir: "drwxrwxrwx 0:0", "/stat/etc/server/server.conf": "-rw-r--r-- 0:0"}.check(t, n)
	if err := n.RestartAs(t.Context(), "seeded"); err != nil {
		t.Fatal(err)
	}
	wants{"/file" + dir + "/conf/server.conf": "name = node-1\n", "/stat" + dir: "drwx------ 1000:1000"}.check(t, n)
}

// The node is not ready before the image's HEALTHCHECK passes, which hangs until its timeout as long as
// there is no /var/healthy.
//
//dist:nodes=1 program=db
//dist:group=late nodes=1 program=database late
func TestDatabaseImage(t *testing.T) {
	n, ctx := require(t).Group("late").Node(0), t.Context()
	ready := make(chan error, 1)
	go func() { ready <- n.Restart(ctx) }()
	waitLog(t, n, "serves at")
	mode := "-rw------- 1000:1000" // the volume's owner
	if images.IsPodman(t) {
		mode = "-rw-r--r-- 0:0" // Podman does not report the volume's owner
	}
	wants{"/user": "0", "/stat/etc/server/server.conf": mode}.check(t, n)
	dist.Eventually(t, timeout*10, func(t testing.TB) {
		if _, err := ask(ctx, http.MethodGet, n.Addr("http"), "/file/var/probed", ""); err != nil {
			t.Error(err)
		}
	})
	select {
	case err := <-ready:
		t.Fatalf("the node is ready before its HEALTHCHECK passes: %v", err)
	default:
	}
	put(t, n, "/var/healthy", "")
	if err := <-ready; err != nil {
		t.Fatal(err)
	}
}

//dist:nodes=1 program=plain
func TestExec(t *testing.T) {
	n, ctx := require(t).Node(0), t.Context()
	check := func(state string) {
		t.Helper()
		out, err := n.Exec(ctx, "/server", "echo", "$HOME; two words", "{{.Name}}", "")
		if text := string(out); err != nil || !strings.HasPrefix(text, `["$HOME; two words" "{{.Name}}" ""] in /`) || !strings.HasSuffix(text, "/node-1 as 1000\n") {
			t.Errorf("%s: echo has printed %q, %v", state, out, err)
		}
		var exit interface{ ExitCode() int }
		if _, err = n.Exec(ctx, "/server", "fail"); !errors.As(err, &exit) || exit.ExitCode() != 1 || !strings.Contains(err.Error(), "told to fail") {
			t.Errorf("%s: a command that fails gives %v", state, err)
		}
		if _, err = n.Exec(ctx, "no-such-command"); err == nil || !strings.Contains(err.Error(), "not found") {
			t.Errorf("%s: a command that does not exist gives %v", state, err)
		}
		_, err = n.Exec(ctx, "/server", "write", "note", state)
		if note, read := n.ReadFile(ctx, "note"); string(note) != state {
			t.Errorf("%s: a command has written %q into the node's directory: %v, %v", state, note, err, read)
		}
	}
	check("up")
	n.Kill()
	check("down")
}

//dist:nodes=1 program=plain
func TestExecEndsWithItsContext(t *testing.T) {
	n := require(t).Node(0)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		_, err := n.Exec(ctx, "/server", "hang")
		ended <- err
	}()
	dist.Eventually(t, timeout*10, func(t testing.TB) {
		if _, err := n.ReadFile(ctx, "pid"); err != nil {
			t.Error(err)
		}
	})
	pid, _ := n.ReadFile(ctx, "pid")
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("Exec has returned %v", err)
	}
	if os.Getuid() != 0 || n.PID() == 0 {
		return // only the daemon could kill the command, and it has no request for that
	}
	dist.Eventually(t, timeout*10, func(t testing.TB) {
		if _, err := ask(t.Context(), http.MethodGet, n.Addr("http"), "/stat/proc/"+string(pid), ""); err == nil {
			t.Error("the command still runs")
		}
	})
}

//dist:nodes=1 program=db
//dist:group=late nodes=1 program=plain late
func TestReadAndWriteFiles(t *testing.T) {
	n, ctx := require(t).Group("late").Node(0), t.Context()
	large := make([]byte, 5<<20)
	rand.NewChaCha8([32]byte{}).Read(large)
	write := func(name string, data []byte) {
		t.Helper()
		if err := n.WriteFile(ctx, name, data, 0o640); err != nil {
			t.Fatal(err)
		}
		if got, err := n.ReadFile(ctx, name); !bytes.Equal(got, data) || err != nil {
			t.Errorf("%s has %d bytes, %v; want the %d that were written", name, len(got), err, len(data))
		}
	}
	write("a dir/large", large)
	write("/opt/early", []byte("before the first start"))
	if err := n.Restart(ctx); err != nil {
		t.Fatal(err)
	}
	write("/data/empty", nil)
	wants{"/file/opt/early": "before the first start", "/stat/opt/early": "-rw-r----- 1000:1000", "/stat/data/empty": "-rw-r----- 1000:1000"}.check(t, n)
	put(t, n, "/tmp/own", "of the program")
	n.Kill()
	if got, err := n.ReadFile(ctx, "/tmp/own"); string(got) != "of the program" {
		t.Errorf("a node that is down has %q, %v", got, err)
	}
	if got, err := n.ReadFile(ctx, "a dir/large"); !bytes.Equal(got, large) {
		t.Errorf("the start has left %d bytes of the file, %v", len(got), err)
	}
	if _, err := n.ReadFile(ctx, "missing"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file gives %v", err)
	}
	for _, name := range []string{"/dev/shm/file", "/etc/hosts"} {
		if err := n.WriteFile(ctx, name, nil, 0o600); err == nil {
			t.Errorf("%s was written, which the program would not see", name)
		}
	}
	if _, err := n.ReadFile(ctx, "/proc/meminfo"); err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a file of /proc gives %v", err)
	}
	if _, err := n.ReadFile(ctx, "/data"); err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a directory gives %v", err)
	}
}

// If Podman cannot prepare the container of a late node, its cleanup races with each write.
//
//dist:nodes=1 program=db
//dist:group=late nodes=1 program=plain late
func TestManyWritesBeforeStart(t *testing.T) {
	n, ctx := require(t).Group("late").Node(0), t.Context()
	for i := range 10 {
		want := []byte{byte(i)}
		if err := n.WriteFile(ctx, "/opt/file", want, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := n.ReadFile(ctx, "/opt/file"); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("read %v, %v; want %v", got, err, want)
		}
	}
}

//dist:nodes=1 program=built
func TestDockerfile(t *testing.T) {
	n := require(t).Node(0)
	wants{"/env/COLOUR": "built", "/args": "-listen=:8080 node-1", "/file/context/kept/file": "kept\n", "/file/context/wanted.log": "wanted\n"}.check(t, n)
	for _, name := range []string{"ignored", "other.log", ".dist.Dockerfile"} {
		if mode, err := ask(t.Context(), http.MethodGet, n.Addr("http"), "/stat/context/"+name, ""); err == nil {
			t.Errorf("the image has %s (%s)", name, mode)
		}
	}
}

// A command that is frozen while it starts would keep the container from ever being thawed.
//
//dist:nodes=1 program=plain
func TestExecWhilePausing(t *testing.T) {
	n := require(t).Node(0)
	var commands sync.WaitGroup
	for range 8 {
		commands.Go(func() {
			if _, err := n.Exec(t.Context(), "/server", "fail"); err == nil {
				t.Error("a command that fails, or has not run, has succeeded")
			}
		})
		get(t, n, "/user")
		n.Pause()
		n.Resume()
	}
	commands.Wait()
}

//dist:group=early nodes=1 program=plain
//dist:group=late nodes=1 program=plain late
func TestLateNodeStartsDuringExec(t *testing.T) {
	n, ctx := require(t).Group("late").Node(0), t.Context()
	go n.Exec(ctx, "/server", "hang")
	dist.Eventually(t, timeout*10, func(t testing.TB) {
		if _, err := n.ReadFile(ctx, "pid"); err != nil {
			t.Error(err)
		}
	})
	n.Restart(ctx)
	wants{"/env/HOSTNAME": "late-1"}.check(t, n)
}
