//go:build linux

package runs

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/distkit/dist/engines/docker/e2e/images"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// Failures of containers are reported with their true cause, and a remedy.
func TestDiagnoses(t *testing.T) {
	t.Parallel()
	images.Need(t)
	failures := []struct {
		name string
		says []string
	}{
		{"Missing", []string{`the image of program missing cannot be pulled +\[DIST-ENGINE-IMAGE\]`,
			`cause: +localhost/dist-tests:missing is not on this machine, and cannot be pulled: .*connection refused`, `docker pull localhost/dist-tests:missing`}},
		{"Broken", []string{`cannot be started +\[DIST-ENGINE-START\]`, `cause: +localhost/dist-tests:broken does not run: .*/no-such-server`,
			`command: docker run --rm localhost/dist-tests:broken\n`, "remedy: +correct `image`, `entrypoint`, `args` or `user` in \\[program.broken\\]"}},
		{"Stranger", []string{`node-1 cannot be started +\[DIST-ENGINE-START\]`, `cause: +localhost/dist-tests:one does not run: unable to find user stranger`,
			`command: docker run --rm --user=stranger localhost/dist-tests:one\n`}},
		{"Ends", []string{`node-1 exited during startup \(exit status 1\) +\[DIST-NODE-EXIT-EARLY\]`, `its last message: .* told to fail`,
			`command: docker run --rm localhost/dist-tests:one fail\n`, `!init functions`, `!--- SKIP`}},
		{"Silent", []string{`node-1 was not ready within 1s +\[DIST-PROGRAM-NOT-READY\]`, `cause: +it is running but not ready: [\d.]+:8080: connection refused`,
			`it listens on \[::\]:9999`, `ports = \{ NAME = NUMBER \} in \[program\.silent\]`}},
		{"Unprepared", []string{`an init command of program unprepared failed +\[DIST-PROGRAM-INIT\]`, `open /no/such/file: no such file`,
			`command: docker run --rm --entrypoint=/server localhost/dist-tests:one read /no/such/file\n`}},
		{"Misspelt", []string{`\[DIST-ENGINE-IMAGE\]`, `!--- SKIP`, `not skipped, because`}},
		{"Unbuildable", []string{`\[DIST-ENGINE-BUILD\]`, `(?i)2/2( ?:|\]) RUN \["/server", "fail"\]`, `told to fail`}},
		{"Asserts", []string{`always\("before"\) failed`, `always\("after"\) failed`, `PASS: TestAsserts/innocent`, `!cannot collect`}},
		{"Refused", []string{
			`Node.Dir: node-1 is in a container of localhost/dist-tests:one, and so its files are not on this machine`,
			`power off node-1: node-1 is a container, .* give \[program\.plain\] a .package. or .command. instead`,
			`fill the disk of node-1: node-1 is a container`,
			`set failpoint beforeSet of node-1: node-1 is a container, .* give \[program\.plain\] a .package. instead`,
			`restart node-1 as process: one of process and plain is an image, and the other is not`}},
	}
	names := make([]string, len(failures))
	for i, test := range failures {
		names[i] = test.name
	}
	out := e2e.NewRun(t, tests, "DIST_FALLBACK_RETRIES=0", "-test.v", "-test.run=^Test("+strings.Join(names, "|")+")$").Check(t, 1)
	for _, test := range failures {
		if said := e2e.Said(t, out, "Test"+test.name); len(e2e.Wrong(said, test.says...)) > 0 {
			t.Errorf("%s\n%s", strings.Join(e2e.Wrong(said, test.says...), "\n"), said)
		}
	}
}

// A fault fails its test if it should have applied to traffic between containers' own addresses.
func TestBypass(t *testing.T) {
	t.Parallel()
	images.Need(t)
	e2e.NewRun(t, tests, "", "-test.v", "-test.run=^TestBypass$").Check(t, 1,
		`PASS: TestBypass/earlier`, `FAIL: TestBypass/brief`, `FAIL: TestBypass/datagram`, `FAIL: TestBypass/open`,
		`node-1 has a connection to node-2 that bypasses the links: .*:8080, which is the container's own address`,
		`node-1 has sent node-2 a datagram that bypasses the links`)
}

// Without a daemon there are no containers, and the reason is reported.
func TestNoDaemon(t *testing.T) {
	t.Parallel()
	const refused = `there is nothing that could run localhost/dist-tests:one +\[DIST-ENGINE-UNAVAILABLE\]`
	dir, err := os.MkdirTemp("", "dist-socket-") // short, as a socket's path has to be
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(dir, "docker.sock")
	starts := func(t *testing.T) *e2e.Run {
		return e2e.NewRun(t, tests, "DOCKER_HOST=unix://"+socket, "-test.run=^TestStarts$")
	}
	listen := func(t *testing.T) *net.UnixListener {
		l, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket, Net: "unix"})
		if err != nil {
			t.Fatal(err)
		}
		return l
	}

	t.Run("no socket", func(t *testing.T) {
		starts(t).Check(t, 1, refused, `cause: +DOCKER_HOST=unix://`+socket+`: there is no such socket`, `remedy: +start the daemon`, `!usermod|kubectl`)
	})
	t.Run("nobody listens", func(t *testing.T) {
		l := listen(t)
		l.SetUnlinkOnClose(false)
		l.Close()
		defer os.Remove(socket)
		starts(t).Check(t, 1, refused, `cause: +DOCKER_HOST=unix://`+socket+`: the socket is there, but nobody listens`, `remedy: +start the daemon`)
	})
	t.Run("no permission", func(t *testing.T) {
		if os.Getuid() != 0 {
			t.Skip("needs root: another user")
		}
		defer listen(t).Close()
		if err := os.Chmod(socket, 0o600); err != nil {
			t.Fatal(err)
		}
		bin, err := engine.Path() // the user has no cache of the go command's
		if err != nil {
			t.Fatal(err)
		}
		r := starts(t)
		r.Cmd.Env = append(r.Cmd.Env, "DIST_ENGINE_DOCKER="+bin)
		r.Cmd.Dir = filepath.Join(dir, "package") // the checkout may be out of that user's reach
		if err := os.CopyFS(r.Cmd.Dir, os.DirFS(tests.Dir())); err != nil {
			t.Fatal(err)
		}
		other := uint32(1<<20 + os.Getpid())
		for _, dir := range []string{r.Cache, r.Tmp} {
			for d := dir; d != os.TempDir(); d = filepath.Dir(d) {
				if err := os.Chmod(d, 0o755); err != nil {
					t.Fatal(err)
				}
			}
			if err := os.Chown(dir, int(other), int(other)); err != nil {
				t.Fatal(err)
			}
		}
		r.Cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: other, Gid: other}}
		r.Check(t, 1, refused, `cause: +DOCKER_HOST=unix://`+socket+`: permission denied`, `remedy: +give this user access to the daemon: sudo usermod`)
	})
}
