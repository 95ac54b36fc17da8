//go:build linux

package runs

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/moby/moby/client"

	"github.com/distkit/dist/engines/docker/e2e/images"
	"github.com/distkit/dist/internal/testenv/e2e"
)

func TestOutOfMemory(t *testing.T) {
	t.Parallel()
	info, err := images.Need(t).Info(t.Context(), client.InfoOptions{})
	if err != nil {
		t.Fatal(err)
	}
	says := []string{`out of memory`, "`memory` in \\[program.hog\\]", `--memory=16777216 --cpus=0.5`}
	if !info.Info.MemoryLimit {
		t.Skip("the daemon cannot limit memory")
	}
	e2e.NewRun(t, tests, "DIST_FALLBACK_RETRIES=0", "-test.run=^TestHog$").Check(t, 1, says...)
}

// proxyDaemon returns a socket that forwards to the daemon until stop is called. From then on, it looks like a stopped daemon
// to a client.
func proxyDaemon(t *testing.T) (host string, stop func()) {
	dir, err := os.MkdirTemp("", "dist-socket-") // short, as a socket's path has to be
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	l, err := net.Listen("unix", filepath.Join(dir, "docker.sock"))
	if err != nil {
		t.Fatal(err)
	}
	return "unix://" + l.Addr().String(), forward(t, l)
}

// forward connects a listener's clients to the daemon, until stop is called or the test ends.
func forward(t *testing.T, l net.Listener) (stop func()) {
	dial := images.Need(t).Dialer()
	stopped := make(chan struct{})
	stop = sync.OnceFunc(func() { l.Close(); close(stopped) })
	t.Cleanup(stop)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				daemon, err := dial(t.Context())
				if err != nil {
					return
				}
				defer daemon.Close()
				go io.Copy(daemon, c)
				go func() { io.Copy(c, daemon); c.Close() }()
				<-stopped
			}()
		}
	}()
	return stop
}

// A run that loses its daemon names that as the cause and ends. distkit clean removes the rest.
func TestDaemonStops(t *testing.T) {
	t.Parallel()
	host, stop := proxyDaemon(t)
	r := begin(t, "DOCKER_HOST="+host, "-test.run=^TestLosesUnnoticed$")
	stop()
	r.Cmd.Wait()
	r.CheckEnded(t, 1, `\[DIST-NODE-CONTAINER-GONE\]`, `daemon`)

	run := func(args ...string) *e2e.Run {
		other := e2e.NewRun(t, distkit, "", args...)
		other.Cmd.Dir, other.Cmd.Env = tests.Dir(), append(other.Cmd.Env, "XDG_CACHE_HOME="+r.Cache)
		return other
	}
	// The runs of other tests sweep, too: what is listed has to be among what was there.
	before := strings.Join(made(t, r), " ")
	listed := run("clean", "-n").Check(t, 0)
	if after := made(t, r); len(after) > 0 && !strings.Contains(listed, after[0][:len("container ")+12]) {
		t.Errorf("clean -n has not listed %s of %s:\n%s", after[0], before, listed)
	}
	run("clean").Check(t, 0)
	if left := made(t, r); len(left) > 0 {
		t.Errorf("clean has left %q", left)
	}
	run("doctor").Check(t, 0, `ok +containers +(Docker|Podman) \d`)
	absent := run("doctor")
	absent.Cmd.Env = append(absent.Cmd.Env, "DOCKER_HOST="+host)
	absent.Check(t, 0, `warn +containers +.*there is nothing that could run`, `there is no such socket`)
}

// A node loses its network with its relay. That is the cause to report, not what the test sees of it.
func TestRelayRemoved(t *testing.T) {
	t.Parallel()
	docker := images.Need(t)
	r := begin(t, "", "-test.run=^TestLosesLater$")
	for _, object := range made(t, r) {
		id, _ := strings.CutPrefix(object, "container ")
		if info, err := docker.ContainerInspect(t.Context(), id, client.ContainerInspectOptions{}); err == nil && info.Container.Path == "/dist-relay" {
			if _, err := docker.ContainerRemove(t.Context(), id, client.ContainerRemoveOptions{Force: true}); err != nil {
				t.Skipf("the daemon keeps a relay that is in use: %v", err) // Podman
			}
		}
	}
	r.Cmd.Wait()
	r.CheckEnded(t, 1, `\[DIST-NODE-CONTAINER-GONE\]`)
	gone(t, r)
}

func TestFortyParallelTests(t *testing.T) {
	t.Parallel()
	images.Need(t)
	r := e2e.NewRun(t, tests, "DIST_RESOURCES_MAX_NODES_ON_MACHINE=4", "-test.run=^TestForty$", "-test.parallel=40")
	r.Check(t, 0)
	gone(t, r)
}
