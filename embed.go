package dist

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/distkit/dist/internal/cluster/session/call"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/runtime/manager"
)

// Embed starts a server on each [Embedded] node of a cluster or a group, all at once, or on one node. A server is an object in the
// test's process:
//
//	stores := dist.Embed(ctx, c, func(ctx context.Context, n *dist.Node) (*kv.Store, error) {
//		return kv.Open(n.Dir(), "127.0.0.1:0")
//	})
//	stores.On(c.Node(0)).Put("k", "v")
//
// start has to construct the server, leave it running in the background, and return. It runs again after each restart. The goroutines,
// timers, sockets, files and objects that it creates belong to the node, and so do those that they create in turn. A method
// of such an object counts as the node's code even if the test calls it: it waits while the node is paused, and returns an
// error, if it can, while the node is down. So each fault reaches all of the server, whatever ports it chooses.
//
// ctx bounds only the wait. The context of start lasts until the node is stopped or the test ends. Then the functions that start has
// passed to Self(ctx).Cleanup run too, which they never do after a kill.
//
// If start returns an error, panics or calls t.Fatal, the node is down, and the test stops as after t.Fatal. With [Cluster.Try] or
// [Node.Try], [Servers.Err] has the error instead.
//
// If one of a cluster's nodes is down, for example because it is late, it calls start when it is started. For one node,
// Embed is like [Node.Embed].
func Embed[On *Cluster | *Node, S any](ctx context.Context, on On, start func(context.Context, *Node) (S, error)) *Servers[S] {
	keep := func(ctx context.Context, n *Node) error {
		s, err := start(ctx, n)
		if err == nil {
			n.use.Server.Store(new(any(s)))
		}
		return err
	}
	if n, ok := any(on).(*Node); ok {
		n.held.T().Helper()
		return &Servers[S]{n.Embed(ctx, func(ctx context.Context) error { return keep(ctx, n) })}
	}
	c := any(on).(*Cluster)
	c.held.T().Helper()
	return &Servers[S]{c.embed(ctx, keep)}
}

// embed starts all nodes at once.
func (c *Cluster) embed(ctx context.Context, start func(context.Context, *Node) error) error {
	c.held.T().Helper()
	defer simulated.ActAsTest()()
	c.tester.stopIfDoomed()
	embedded := slices.DeleteFunc(c.Nodes(), func(n *Node) bool { return !n.node.IsEmbedded() })
	if len(embedded) == 0 {
		return c.nodes[0].checkEmbedded("Embed")
	}
	var nodes []*manager.Node
	for _, n := range embedded {
		nodes = append(nodes, n.reached())
	}
	err := call.EmbedAll(ctx, nodes, func(ctx context.Context, i int) error {
		return embedded[i].startServer(func() error { return start(ctx, embedded[i]) })
	})
	if err != nil && c.tester != nil {
		c.held.Fail(c.nodes[0].meaningOfStart(err).Text(err.Error()))
		c.tester.stop()
	}
	return err
}

// Servers finds the servers that [Embed] has started. It is safe for concurrent use.
type Servers[S any] struct{ err error }

// On returns the server of a node's latest start, even if the node is down by now, or the zero S if it has had none. Ask again after
// each restart, since the old server is dead.
//
// Each server is stored in its [Node], so On also works on a zero Servers. That helps a harness that calls Embed for
// each member, and a transport that already sends before Embed has returned.
func (s *Servers[S]) On(n *Node) (server S) {
	n.reached().NoteCall()
	simulated.LookUp()
	latest := n.use.Server.Load()
	if latest == nil || *latest == nil {
		return server
	}
	server, ok := (*latest).(S)
	if !ok {
		misuse.Panic(fmt.Sprintf("dist: Servers.On: the server of %s is a %T, and not a %v: ask the result of its own Embed", n.Name(), *latest, reflect.TypeFor[S]()))
	}
	return server
}

// Err returns the errors of the start functions, if [Embed] was given the result of [Cluster.Try]
// or [Node.Try].
func (s *Servers[S]) Err() error { return s.err }

// Spare returns the first [Embedded] node that has no server, and that Spare has not returned before. It is for a harness that adds its
// members one by one, also across subtests that share a cluster. If there is none, the test fails and stops.
func (c *Cluster) Spare() *Node {
	t := testToStop(c.held.T())
	t.Helper()
	for _, n := range c.nodes {
		if n.node.IsEmbedded() && !n.node.Serves() && !n.use.IsTaken.Swap(true) {
			return n
		}
	}
	text := fmt.Sprintf("dist: Cluster.Spare: none of the %d nodes is embedded and still free: ask for more", len(c.nodes))
	capture.Fatalf(t, "%v", finding.Finding{Kind: finding.Unusable}.Text(text))
	return nil
}

// Embed is like the function [Embed], for a harness that keeps track of the server itself. start has to leave the new server where the
// test is going to look for it after a restart.
//
// A second call replaces the start function and runs the new one, for example after the test has shut the server down
// itself. If the node is down, Embed restarts it.
func (n *Node) Embed(ctx context.Context, start func(context.Context) error) error {
	n.held.T().Helper()
	defer simulated.ActAsTest()()
	n.tester.stopIfDoomed()
	isUp := n.Running()
	if err := n.checkEmbedded("Embed"); err != nil {
		return err
	}
	err := call.Embed(ctx, n.reached(), func(ctx context.Context) error {
		return n.startServer(func() error { return start(ctx) })
	})
	if err == nil && !isUp {
		err = n.Restart(ctx)
	} else if err != nil && n.tester != nil {
		n.held.Fail(n.meaningOfStart(err).Text(err.Error()))
	}
	if err != nil {
		n.tester.stop()
	}
	return err
}

// startServer calls start, and keeps roles and observations from asking the node until that has succeeded.
func (n *Node) startServer(start func() error) error {
	n.use.IsReady.Store(false)
	n.use.HasBegun.Store(true)
	err := start()
	n.use.IsReady.Store(err == nil)
	return err
}

// Run calls fn on an [Embedded] node, and returns its error. Like a remote call, it returns early when ctx ends, and with a
// *[LostError] if the node is down or dies. Calling a method of the server directly would instead block for as long as the
// node is paused.
//
// fn runs on a goroutine of the node, and may still do so after Run has returned an error.
func (n *Node) Run(ctx context.Context, fn func(context.Context) error) error {
	n.held.T().Helper()
	defer simulated.ActAsTest()()
	n.tester.stopIfDoomed()
	if err := n.checkEmbedded("Node.Run"); err != nil {
		return err
	}
	defer working(n)()
	return call.Run(ctx, n.reached(), fn)
}

// checkEmbedded fails the test unless the node can run the closure of a method.
func (n *Node) checkEmbedded(method string) error {
	if n.node.IsEmbedded() {
		return nil
	}
	n.held.T().Helper()
	return n.refuse(fmt.Errorf("call %s: %s is a process of its own, and cannot run a closure: add the word embedded to the test's directive, and run go generate", method, n.Name()))
}
