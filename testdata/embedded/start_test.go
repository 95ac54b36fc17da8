package embedded

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/distkit/dist"
)

func wantRefusal(t *testing.T, what string, err error, reason string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), reason) {
		t.Errorf("%s = %v, want a refusal with %q", what, err, reason)
	}
}

// delivers is crosses without the wait, for the ways to send that return only after the server's answer.
func delivers(s send, to *member, line string) bool {
	return s(to.addr(), line) == nil && to.HasHeard(line)
}

//dist:nodes=3 late=2 embedded
func TestLateNodeWaitsForStart(t *testing.T) {
	c := dist.Require(t)
	first := start(t, c.Node(0))
	if !first.Running() || c.Node(1).Running() || c.Node(2).Running() {
		t.Fatal("late=2 has not kept exactly the last two nodes down")
	}
	c.Node(1).Start(t.Context())
	// This comes before Embed, which would start a node that is down.
	if !c.Node(1).Running() || c.Node(2).Running() {
		t.Fatal("Start has not started exactly its own node")
	}
	late := start(t, c.Node(1))
	if !delivers(first.Send, late, "welcome") || !delivers(late.Send, first, "thanks") {
		t.Error("the late node and the first one do not hear each other")
	}
}

//dist:nodes=1 late=1 embedded
func TestStartRefusesSettings(t *testing.T) {
	n, ctx := dist.Require(t).Node(0), t.Context()
	const reason = "an embedded node has no arguments or variables of its own: set what it needs in the closure of Embed"
	wantRefusal(t, "Start with arguments", n.Try().Start(ctx, dist.Args("-v")), reason)
	wantRefusal(t, "Start with variables", n.Try().Start(ctx, dist.Env("COLOUR=green")), reason)
	if n.Running() {
		t.Fatal("a refused Start has started the node")
	}
	if n.Start(ctx); !n.Running() {
		t.Error("the node does not start after the refusals")
	}
}

func TestSignalIsRefused(t *testing.T) {
	m := start(t, dist.Require(t).Node(0))
	wantRefusal(t, "Signal", m.Try().Signal(syscall.SIGHUP), "an embedded node shares the signals of the test's process")
	if !m.Running() || !delivers(Say, m, "still there") {
		t.Error("a refused signal has ended the server")
	}
}

func TestMoveWithoutPorts(t *testing.T) {
	n, ctx := dist.Require(t).Node(0), t.Context()
	servers := dist.Embed(ctx, n, open)
	old := servers.On(n).Addr
	n.Move()
	n.Start(ctx)
	if must(t, Say(servers.On(n).Addr, "moved")); Say(old, "after") == nil {
		t.Error("the old address answers")
	}
	if n.Run(ctx, func(context.Context) error { _, err := Open(t.TempDir(), old); return err }) == nil {
		t.Error("the old address can be bound again")
	}
}

// startAtItsPort embeds a server that listens wherever dist has put the port line.
func startAtItsPort(t *testing.T, n *dist.Node) *member {
	m := &member{Node: n}
	n.Embed(t.Context(), func(ctx context.Context) (err error) {
		m.Server, err = Open(n.Dir(), dist.Self(ctx).ListenAddr("line"))
		return err
	})
	return m
}

//dist:nodes=2 ports=line embedded
func TestMove(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	peer, m := startAtItsPort(t, c.Node(0)), startAtItsPort(t, c.Node(1))
	old := m.Node.Addr("line")
	must(t, Say(old, "before"))
	must(t, m.Append("kept", true))
	if m.Move(); m.Running() || m.Node.Addr("line") == old {
		t.Fatalf("after a move from %s, the node is at %s, and Running is %t", old, m.Node.Addr("line"), m.Running())
	}
	m.Node.Start(ctx)
	if must(t, peer.Send(m.Node.Addr("line"), "moved")); !m.HasHeard("moved") || m.HasHeard("before") {
		t.Error("the new address does not lead to a new server")
	}
	if Say(old, "after") == nil {
		t.Error("the old address answers")
	}
	if kept := Lines(m.Dir()); !slices.Equal(kept, []string{"kept"}) {
		t.Errorf("the moved node has the data %q", kept)
	}
}
