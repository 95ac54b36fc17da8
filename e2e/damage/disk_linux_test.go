package damage

import (
	"syscall"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/runtime/volume"
)

// The store never syncs.
//
//dist:nodes=1 program=store
func TestWithDisk(t *testing.T) {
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

// A node that refuses to start reaches no trigger, and does not have to.
//
//dist:nodes=1 program=store
func TestTriggersOfDamagedNode(t *testing.T) {
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	c := dist.Require(t)
	add(t, c.Node(0), "value")
	c.Node(0).Kill()
	c.Node(0).Disk().Files("data").FlipBits(1)
	nemesis.Run(t, c, nemesis.Options{Rounds: 2, Lasting: brief}, nemesis.KillAt(1, nemesis.Any))
}
