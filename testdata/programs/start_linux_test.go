package programs

import (
	"context"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
)

//dist:nodes=1 program=settings
func TestStartSettings(t *testing.T) {
	t.Run("set", func(t *testing.T) {
		n := dist.Require(t).Node(0)
		n.Kill()
		n.Start(t.Context(), dist.Args("-name={{.Name}}"), dist.Env("COLOUR=red"))
		n.Restart(t.Context())
		awaitLine(t, n, `has \[-own=1 -name=node-1 /.*\] \[red\]`)
	})
	t.Run("next test", func(t *testing.T) {
		c := dist.Require(t)
		if !c.Reused() {
			t.Fatal("the cluster is new")
		}
		awaitLine(t, c.Node(0), `has \[-own=1 /.*\] \[\]`)
	})
}

//dist:nodes=1 program=settings
func TestMoveRendersFiles(t *testing.T) {
	var moved string
	t.Run("move", func(t *testing.T) {
		n := dist.Require(t).Node(0)
		old := n.Addr("unused")
		n.Move()
		if moved = n.Addr("unused"); moved == old {
			t.Fatal("the address is still", old)
		}
		n.Start(t.Context())
		awaitLine(t, n, "at "+regexp.QuoteMeta(moved))
		n.Move()
		n.RestartAs(t.Context(), "settings2")
		awaitLine(t, n, "at "+regexp.QuoteMeta(n.Addr("unused")))
	})
	t.Run("next test", func(t *testing.T) {
		if dist.Require(t).Reused() {
			t.Error("the cluster has been reused")
		}
	})
}

//dist:nodes=2 late=2 program=settings
func TestStartAlone(t *testing.T) {
	n := dist.Require(t).Node(0)
	if err := n.WriteFile(t.Context(), "alone", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := n.Try().Start(ctx); err == nil || !strings.Contains(err.Error(), "down at the time: node-2") {
		t.Errorf("Start = %v, want it to name the peer", err)
	}
	if n.Start(t.Context(), dist.NoWait()); !n.Running() {
		t.Error("the node is down")
	}
	ctx, cancel = context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if dist.Require(t).WaitHealthy(ctx) == nil {
		t.Error("a node is healthy that has never been ready")
	}
	peer := dist.Require(t).Node(1)
	n.Kill()
	if _, err := n.Exec(t.Context(), "rm", "alone"); err != nil {
		t.Fatal(err)
	}
	n.Start(t.Context(), dist.NoWait())
	peer.Start(t.Context(), dist.NoWait())
	if err := dist.Require(t).WaitHealthy(t.Context()); err != nil {
		t.Error(err)
	}
}

//dist:nodes=4 program=settings
func TestStartCutOff(t *testing.T) {
	c := dist.Require(t)
	n := c.Node(0)
	if err := n.WriteFile(t.Context(), "alone", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.Node(1).Pause()
	c.Link(c.Node(3), n).Cut()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := n.Try().Restart(ctx); err == nil || !strings.Contains(err.Error(), "node-1 could not reach node-2,node-4:") {
		t.Errorf("Restart = %v, want it to name the peers", err)
	}
}

//dist:nodes=2 late=2 program=settings
func TestStartTogether(t *testing.T) {
	c := dist.Require(t)
	for _, n := range c.Nodes() {
		if err := n.WriteFile(t.Context(), "alone", nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := c.Try().Start(ctx); err == nil || strings.Contains(err.Error(), "together") {
		t.Errorf("Start = %v, want an error without the advice to do what it has done", err)
	}
}

//dist:nodes=1 late=1 program=script
func TestStartLosesNoFlag(t *testing.T) {
	err := dist.Require(t).Node(0).Try().Start(t.Context(), dist.Args("echo ready", "--verbose"))
	if err == nil || !strings.Contains(err.Error(), "never read --verbose") {
		t.Errorf("Start = %v, want a refusal", err)
	}
}

//dist:nodes=1 late=1 program=settings
func TestRestartAsLosesNoFlag(t *testing.T) {
	n := dist.Require(t).Node(0)
	n.Start(t.Context(), dist.Args("--verbose"))
	err := n.Try().RestartAs(t.Context(), "deaf")
	if err == nil || !strings.Contains(err.Error(), "never read --verbose") || !n.Running() {
		t.Errorf("RestartAs = %v, want a refusal that leaves the node running", err)
	}
}

//dist:nodes=1 program=settings
func TestExitOnSignal(t *testing.T) {
	n := dist.Require(t).Node(0)
	n.Signal(syscall.SIGTERM)
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if n.Running() {
			t.Error("the node is still running")
		}
	})
}

// The exit comes after the test has returned.
//
//dist:nodes=1 late=1 program=script
func TestStartRefused(t *testing.T) {
	dist.Require(t).Node(0).Start(t.Context(), dist.NoWait(), dist.Args("sleep 0.05; echo no such flag; exit 2"))
}

//dist:nodes=1 program=prebuilt
func TestFlagsOfPrebuilt(t *testing.T) {
	n := dist.Require(t, dist.Args("-name=required")).Node(0)
	awaitLine(t, n, "required serves on")
	n.Kill()
	n.Start(t.Context(), dist.Args("-name=started"))
	awaitLine(t, n, "started serves on")
}
