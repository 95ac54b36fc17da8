package embedded

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist"
)

func startReplica(t *testing.T, n *dist.Node, inbox chan string) (*dist.Servers[*Replica], *Memory) {
	memory := new(Memory)
	return dist.Embed(t.Context(), n, func(context.Context, *dist.Node) (*Replica, error) { return NewReplica(memory, inbox), nil }), memory
}

func TestDeadNodeLeavesItsMemoryAlone(t *testing.T) {
	n := dist.Require(t).Node(0)
	replicas, memory := startReplica(t, n, nil)
	must(t, replicas.On(n).Propose("alive"))
	n.Kill()
	wantRefusal(t, "Propose", replicas.On(n).Propose("dead"), "node-1 is down")
	wantRefusal(t, "Write", replicas.On(n).Write("dead"), "node-1 is down")
	if got := memory.Values(); !slices.Equal(got, []string{"alive"}) {
		t.Errorf("the memory has %q", got)
	}
}

func TestInboxOutlastsItsNode(t *testing.T) {
	c, ctx, inbox := dist.Require(t), t.Context(), make(chan string, 10)
	n := c.Node(0)
	_, memory := startReplica(t, n, inbox)
	startReplica(t, c.Node(1), nil)
	time.Sleep(time.Second) // so that the replica waits for its inbox
	n.Kill()
	n.Restart(ctx)
	for _, value := range []string{"first", "second"} {
		_, err := dist.Send(ctx, c.Node(1), n, "Append", func(context.Context) (any, error) { inbox <- value; return nil, nil })
		must(t, err)
	}
	time.Sleep(time.Second)
	if got := memory.Values(); !slices.Equal(got, []string{"first", "second"}) {
		t.Errorf("the new replica has got %q", got)
	}
}

func TestReplacedNodeLeavesItsMemoryAlone(t *testing.T) {
	n := dist.Require(t).Node(0)
	replicas, memory := startReplica(t, n, nil)
	n.Kill()
	wantRefusal(t, "Propose", replicas.On(n).Propose("dead"), "node-1 is down")
	n.Restart(t.Context())
	func() { // it looks like a shutdown, for which dead nodes run
		defer func() { <-time.After(time.Second) }()
	}()
	if got := memory.Values(); got != nil {
		t.Errorf("the memory has %q", got)
	}
}
