// Package hundreds tests package gossip with more members than one machine should carry. Its nodes
// are in pods.
package hundreds

import (
	"context"
	"io"
	"os"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/gossip"
)

//go:generate go tool distgen

// group is the member of this node, between calls.
var group *gossip.Group

// start starts the node's member, on its own.
func start(ctx context.Context, _ struct{}) (struct{}, error) {
	self := dist.Self(ctx)
	g, err := gossip.Open(gossip.Config{
		Name: self.Name(), Listen: self.ListenAddr("gossip"), Advertise: self.Addr("gossip"),
		Probe: 5 * time.Second, Suspicion: 2, Log: io.Discard,
	})
	if err != nil {
		return struct{}{}, err
	}
	self.Cleanup(func() { g.Close() })
	group = g
	return struct{}{}, nil
}

// join makes the node exchange its full state with its parent, in a tree with ten children for each node,
// because one node cannot answer hundreds at once. On a busy machine it takes several tries.
func join(ctx context.Context, _ struct{}) (struct{}, error) {
	self := dist.Self(ctx)
	for {
		err := group.Join(self.Addrs("gossip")[self.Index()/10])
		if err == nil || ctx.Err() != nil {
			return struct{}{}, err
		}
	}
}

// members returns when the node's members are exactly the given names.
func members(ctx context.Context, names []string) (struct{}, error) {
	return struct{}{}, group.WaitMembers(ctx, names...)
}

// Three hundred members find each other. A tenth of them is killed, and the others
// find out who is left.
//
//dist:nodes=300 ports=gossip
func TestLosesATenth(t *testing.T) {
	if os.Getenv("DIST_CLUSTER_ENGINE") != "kubernetes" {
		t.Skip("300 nodes are too many for one machine: DIST_CLUSTER_ENGINE=kubernetes has them run in pods")
	}
	c, ctx := dist.Require(t), t.Context()
	converge := func(names []string) {
		t.Helper()
		begin := time.Now()
		if _, err := dist.CallAll(ctx, c, members, names); err != nil {
			t.Fatal(err)
		}
		t.Logf("%d members know each other after %v", len(names), time.Since(begin).Round(time.Millisecond))
	}
	// News travels three steps up the tree, and three down.
	for _, step := range []func(context.Context, struct{}) (struct{}, error){start, join, join, join, join, join, join} {
		if _, err := dist.CallAll(ctx, c, step, struct{}{}); err != nil {
			t.Fatal(err)
		}
	}
	var all, left []string
	for _, n := range c.Nodes() {
		all = append(all, n.Name())
	}
	converge(all)

	for i, n := range c.Nodes() {
		if i%10 == 9 {
			c.Leave(n)
			n.Kill()
		} else {
			left = append(left, n.Name())
		}
	}
	converge(left)
}
