package damage

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/nemesis"
)

// The store never syncs.
//
//dist:nodes=1 program=store
func TestWithDisk(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	c, ctx := dist.Require(t, dist.Env("ON_DAMAGE=ignore")), t.Context()
	n := c.Node(0)
	wantError(t, n.Try().Disk().Offset(1).Fail(syscall.EIO), "remove Offset")

	add(t, n, "synced")
	n.Kill()
	n.Disk().Files("data").Offset(0).FlipBits(8)
	n.PowerOff(ctx) // undoes neither the damage nor what it builds on
	n.Restart(ctx)
	add(t, n, "lost")
	add(t, n, "lost")
	n.PowerOff(ctx)
	n.Disk().Files("data").Truncate(1)
	n.Restart(ctx)
	wantValues(t, n, "\x8cynced")

	add(t, n, "old")
	n.Disk().Files("data").Fail(syscall.EIO)
	_, err := ask(ctx, n, "POST", "/", "refused")
	wantError(t, err, "input/output error")
	n.Replace(ctx)
	wantValues(t, n, "")
	add(t, n, "new")
	n.PowerOff(ctx) // brings back nothing of the old disk
	n.Restart(ctx)
	wantValues(t, n, "")
}

// A node that refuses to start reaches no trigger, so the schedule has tested nothing.
//
//dist:nodes=1 program=store
func TestTriggersOfDamagedNode(t *testing.T) {
	testenv.NeedExtended(t)
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	c := dist.Require(t)
	add(t, c.Node(0), "value")
	c.Node(0).Kill()
	c.Node(0).Disk().Files("data").FlipBits(1)
	nemesis.Run(judged(t, "no kill-at fault was injected into a live node"), c, nemesis.Options{Rounds: 2, Lasting: brief}, nemesis.KillAt(1, nemesis.Any))
}

//dist:nodes=1 program=store
func TestDeadDiskIsLogged(t *testing.T) {
	testenv.NeedExtended(t)
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	j := judged(t, "")
	t.Cleanup(func() {
		if !strings.Contains(j.logs, "the process that serves the disk") {
			t.Error("the log does not say why the node's files have failed")
		}
	})
	n := dist.Require(j, dist.Env("TEST="+t.Name())).Node(0) // a cluster that no other test gets
	n.Disk().Heal()
	dir, _ := filepath.EvalSymlinks(n.Dir())
	pids, _ := host.PIDs()
	for _, pid := range pids {
		if p, ok := host.Stat(pid); !ok || p.PPID != os.Getpid() || pid == n.PID() {
			continue
		}
		fds, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		if slices.ContainsFunc(fds, func(fd string) bool { target, _ := os.Readlink(fd); return target == dir }) {
			syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}
