package dist

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/session/testlease"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/text/spelling"
)

// A Cluster is a test's cluster, or one of its groups. It is valid until the test and its cleanups
// have finished, and is safe for concurrent use.
//
// [Cluster.Partition], [Cluster.Isolate], [Cluster.Link], [Cluster.Links] and [Cluster.Client]
// inject network faults, and [Cluster.Heal] ends them. See Faults in the package documentation.
type Cluster struct {
	held   *testlease.Held
	tester *tester
	nodes  []*Node
	group  string // "": it is the whole cluster
	injector
}

// ID returns the name of the cluster. No other cluster has the same name. Groups have the name
// of their cluster.
func (c *Cluster) ID() string { return c.held.ID }

// Size returns the number of nodes.
func (c *Cluster) Size() int { return len(c.nodes) }

// Group returns the nodes of one group as a cluster: its methods are about these nodes only.
// Network faults are those of links among them; for links between groups, see [Cluster.Links].
// Group panics if there is no group of that name.
func (c *Cluster) Group(name string) *Cluster {
	part := &Cluster{held: c.held, tester: c.tester, injector: private.Wrap(private.Get(c).ForGroup()), group: name}
	var names []string
	for _, n := range c.nodes {
		g := n.node.Group()
		if g == name && g != "" {
			part.nodes = append(part.nodes, n)
		}
		if g != "" && !slices.Contains(names, g) {
			names = append(names, g)
		}
	}
	switch {
	case names == nil:
		misuse.Panic(fmt.Sprintf("dist: Cluster.Group(%q): the test names no groups: add group=NAME to its directives, or use dist.Group", name))
	case len(part.nodes) == 0:
		misuse.Panic(fmt.Sprintf("dist: Cluster.Group(%q): there is no such group; %sthere are %s", name, spelling.DidYouMean(name, names), strings.Join(names, ", ")))
	}
	return part
}

// places are those of the nodes among all nodes of the test; nil if the cluster has all.
func (c *Cluster) places() []int {
	if c.group == "" {
		return nil
	}
	return placesOf(c.nodes)
}

func placesOf(nodes []*Node) []int {
	places := make([]int, len(nodes))
	for i, n := range nodes {
		places[i] = n.place
	}
	return places
}

// Nodes returns the nodes, by index. A cluster with groups has them in the order of the
// directives.
func (c *Cluster) Nodes() []*Node { return append([]*Node(nil), c.nodes...) }

// Node returns the node with an index from 0 to Size()-1. It panics if there is
// no such node.
func (c *Cluster) Node(i int) *Node {
	if i < 0 || i >= len(c.nodes) {
		misuse.Panic(fmt.Sprintf("dist: Cluster.Node(%d) of a cluster of %d: indexes are 0 to %d", i, len(c.nodes), len(c.nodes)-1))
	}
	return c.nodes[i]
}

// Addrs returns the addresses of a named port on all nodes, as host:port, by
// index. If the test has not asked for the port, on any of these nodes, the test fails
// and the result is nil.
func (c *Cluster) Addrs(port string) []string {
	c.held.T().Helper()
	addrs := make([]string, len(c.nodes))
	for i, n := range c.nodes {
		if addrs[i] = n.reached().Addr(port); addrs[i] == "" {
			c.held.NoPort("Cluster.Addrs", port, n.node)
			return nil
		}
	}
	return addrs
}

// URL returns the [Node.URL] of the first node.
func (c *Cluster) URL() string {
	c.held.T().Helper()
	return c.Node(0).URL()
}

// Reused reports whether one of the nodes has served an earlier test.
func (c *Cluster) Reused() bool {
	return c.held.Reused()
}

// WaitHealthy waits until every node answers, or, if the nodes run a program or
// were started with [NoWait], until every node is ready. If ctx ends first, the
// error names the nodes that do not answer or are not ready. Late nodes count once
// they have been started, and it is an error if none of the nodes has.
func (c *Cluster) WaitHealthy(ctx context.Context) error {
	if !slices.ContainsFunc(c.nodes, func(n *Node) bool { return n.node.State().HasStarted() }) {
		return errors.New("wait until the nodes are healthy: all of them are late: call Start first")
	}
	return c.held.WaitHealthy(ctx, c.places())
}

// Join makes the test take part in the barriers of these names: from now on the
// nodes wait there until the test has called [Cluster.Barrier], too. While they
// wait, the test can do something to the cluster. Call Join before the
// functions that arrive at the barriers.
//
// If the test has groups of nodes, each has barriers of its own: call Join and Barrier of a
// [Cluster.Group].
func (c *Cluster) Join(names ...string) error { return c.held.Join(c.group, names...) }

// Barrier waits at a barrier where the nodes meet by [runtime.Local.Barrier].
//
// After [Cluster.Join] the test takes part: nobody goes on before all nodes and
// the test are there. Without Join the test only watches, and no node waits for
// it. Its first call for a name returns when all nodes have met there once,
// even if that was before the call. Its second call returns when they have met
// twice.
//
// The errors are those of [runtime.Local.Barrier]. Nodes that run a program
// have no barriers; use [Cluster.WaitHealthy] for them.
func (c *Cluster) Barrier(ctx context.Context, name string) error {
	return c.held.Barrier(ctx, c.group, name)
}

// Leave removes nodes from the set that barriers wait for, for example because the test is going to
// kill them. Without Leave, a node's exit fails the barrier for everyone who waits there. A removed
// node that still reaches a barrier waits for the others.
//
// If the test kills or stops a removed node while [CallAll] waits for it, CallAll does not return
// an error for that.
func (c *Cluster) Leave(nodes ...*Node) { c.held.Leave(placesOf(nodes)...) }

// A BarrierError reports a failed barrier. Use errors.As to find it, on a node or in the test. If a
// node's function returns it, the test gets a *RemoteError with the same text. Its fields are:
//
//	Name    string    // the barrier's name
//	Arrived []string  // node names, and "the test"
//	Missing []Missing // those that had not arrived, or have since exited
//	Err     error     // the context's error; nil if a node can no longer arrive
type BarrierError = nodeproto.BarrierError

// Missing describes a node, or the test, that has not reached a barrier. Its fields are:
//
//	Node   string
//	Reason string // where it is instead, or why it cannot arrive
//	Stack  string // stacks of the functions running on it; "" if it does not respond
type Missing = nodeproto.Missing

// Try is like [Node.Try], but for the cluster and all of its nodes.
func (c *Cluster) Try() *Cluster {
	tried := &Cluster{held: c.held, group: c.group, injector: c.injector} // on which other packages rely to fail the test
	for _, n := range c.nodes {
		tried.nodes = append(tried.nodes, n.Try())
	}
	return tried
}
