package programs

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// idle ends a script. Traps run while it waits.
const idle = "\necho ready; while :; do sleep 1000 & wait; done"

// crasher writes a file on SIGUSR1 and crashes on its stop signal.
const crasher = `ulimit -c 0; trap 'echo x >data; echo tried' USR1; trap 'kill -SEGV $$' TERM` + idle

func awaitLine(t *testing.T, n *dist.Node, pattern string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := n.WaitLog(ctx, pattern); err != nil {
		t.Fatal(err)
	}
}

func signalNode(t *testing.T, n *dist.Node, sig syscall.Signal) {
	t.Helper()
	if err := syscall.Kill(n.PID(), sig); err != nil {
		t.Fatal(err)
	}
}

func tryWrite(t *testing.T, n *dist.Node) {
	signalNode(t, n, syscall.SIGUSR1)
	awaitLine(t, n, "tried")
}

func segfault(t *testing.T, n *dist.Node) {
	signalNode(t, n, syscall.SIGSEGV)
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if n.Running() {
			t.Error("the node still runs")
		}
	})
}

//dist:nodes=1 program=script
func TestExcuses(t *testing.T) {
	for _, steps := range []string{
		"full,write,heal,crash", "full,write,stop", "full,kill,restart,write,crash",
		"crash,full", "full,crash", "slow,write,crash", "full,write,kill,restart,crash",
	} {
		t.Run(steps, func(t *testing.T) {
			n := dist.Require(t, dist.Args(crasher)).Node(0)
			for step := range strings.SplitSeq(steps, ",") {
				switch step {
				case "full":
					n.Disk().Full()
				case "slow":
					n.Disk().Slow(time.Millisecond)
				case "heal":
					n.Disk().Heal()
				case "write":
					tryWrite(t, n)
				case "crash":
					segfault(t, n)
				case "kill":
					n.Kill()
				case "stop":
					n.Stop(t.Context())
				case "restart":
					n.Restart(t.Context())
				}
			}
		})
	}
}

//dist:nodes=1 program=script
func TestCrashAtRelease(t *testing.T) { dist.Require(t, dist.Args(crasher)) }

//dist:nodes=1 program=script
func TestSuccessor(t *testing.T) {
	const script = `test -s second && echo "$GIVEN $(cat first)"; echo changed >first` + idle
	n := dist.Require(t, dist.Args(script), dist.Env("GIVEN=given")).Node(0)
	n.RestartAs(t.Context(), "script2")
	awaitLine(t, n, "given changed")
	n.Restart(t.Context())
	awaitLine(t, n, "given changed")
}

func TestSeeded(t *testing.T) {
	const script = `test -s second && echo upgraded; echo x >>data || echo "full $(cat first)"` + idle
	c := dist.Require(t, dist.Group("old", dist.Nodes(1)), dist.Group("new", dist.Nodes(1), dist.Program("script"), dist.Late(), dist.Args(script)))
	n, ctx := c.Group("new").Node(0), t.Context()
	for _, name := range []string{"first", "refuse"} {
		if err := os.WriteFile(filepath.Join(n.Dir(), name), []byte("seed"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n.Disk().Full()
	if n.Try().Restart(ctx) == nil {
		t.Fatal("init has not seen the test's files")
	}
	os.Remove(filepath.Join(n.Dir(), "refuse"))
	n.Restart(ctx)
	awaitLine(t, n, "full seed")
	n.RestartAs(ctx, "script2")
	n.PowerOff(ctx)
	n.Restart(ctx)
	awaitLine(t, n, "upgraded")
	awaitLine(t, n, "full seed")
}

// daemon starts an orphan with its own session and no environment, which holds a lock.
// The next start becomes ready only if the lock is free.
const daemon = `exec 9>lock; flock -n 9 || exit 3; env -i setsid -f sh -c 'echo ready; exec sleep 1000'; exec sleep 1000`

//dist:nodes=1 program=script
func TestDaemon(t *testing.T) {
	c := dist.Require(t, dist.Args(daemon))
	_ = (*dist.Cluster).Partition // for a network that can have faults
	c.Heal()
	n := c.Node(0)
	n.Restart(t.Context())
	n.Pause()
	n.Kill()
	n.Restart(t.Context())
}

//dist:nodes=1 program=script
func TestDaemonOnDisk(t *testing.T) {
	n := dist.Require(t, dist.Args(daemon)).Node(0)
	n.Restart(t.Context())
	n.PowerOff(t.Context())
	n.Restart(t.Context())
}

func failLater(ctx context.Context, how string) (struct{}, error) {
	t := dist.T(ctx)
	switch how {
	case "cleanup":
		t.Cleanup(func() { t.Error("from a cleanup") })
	case "fatal":
		t.Cleanup(func() { t.Log("the next cleanup runs") })
		t.Cleanup(func() { t.Fatal("fatal in a cleanup") })
	case "background":
		done := make(chan struct{})
		t.Cleanup(func() { <-done })
		go func() {
			defer close(done)
			<-t.Context().Done()
			t.Fatal("from a goroutine")
		}()
	}
	return struct{}{}, nil
}

//dist:nodes=1
func TestFailsLater(t *testing.T) {
	for _, how := range []string{"cleanup", "fatal", "background", "never"} {
		t.Run(how, func(t *testing.T) {
			if _, err := dist.Call(t.Context(), dist.Require(t).Node(0), failLater, how); err != nil {
				t.Fatal(err)
			}
		})
	}
}
