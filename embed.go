package dist

import (
	"context"
	"fmt"

	"github.com/distkit/dist/internal/cluster/session/call"
	"github.com/distkit/dist/internal/sys/simulated"
)

// Embed starts the server of an [Embedded] node, which is an object in the test's process:
//
//	n.Embed(ctx, func(ctx context.Context) (err error) {
//		servers[n.Index()], err = kv.Open(n.Dir(), "127.0.0.1:0")
//		return err
//	})
//
// start has to construct the server, leave it running in the background, and return. It runs again after each restart. The goroutines,
// timers, sockets, files and objects that it creates belong to the node, and so do those that they create in turn. A method of such an
// object runs as the node even if the test calls it. So each fault reaches all of the server, whatever ports it chooses.
//
// ctx bounds only the wait. The context of start lasts until the node is stopped or the test ends. Then the functions that start has
// passed to Self(ctx).Cleanup run too, which they never do after a kill.
//
// If start returns an error, panics or calls t.Fatal, the node is down, and the test stops as after t.Fatal. With [Node.Try], Embed returns
// the error instead.
//
// A second call replaces the closure, as for a server that the test has shut down itself. If the node is down, it also restarts it.
func (n *Node) Embed(ctx context.Context, start func(context.Context) error) error {
	n.held.T().Helper()
	defer simulated.ActAsTest()()
	n.tester.stopIfDoomed()
	isUp := n.Running()
	if err := n.checkEmbedded("Embed"); err != nil {
		return err
	}
	err := call.Embed(ctx, n.reached(), start)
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

// Run calls fn as an [Embedded] node, and returns its error. Like a remote call, it returns early when ctx ends, and with a *[LostError] if
// the node is down or dies. That suits the adapter of a workload: a direct call of a method would wait for a paused node.
//
// fn runs on a goroutine of the node, and may still do so after Run has returned an error.
func (n *Node) Run(ctx context.Context, fn func(context.Context) error) error {
	n.held.T().Helper()
	defer simulated.ActAsTest()()
	n.tester.stopIfDoomed()
	if err := n.checkEmbedded("Run"); err != nil {
		return err
	}
	return call.Run(ctx, n.reached(), fn)
}

// checkEmbedded fails the test unless the node can run the closure of a method.
func (n *Node) checkEmbedded(method string) error {
	n.held.T().Helper()
	if n.node.IsEmbedded() {
		return nil
	}
	return n.refuse(fmt.Errorf("call Node.%s: %s is a process of its own, and cannot run a closure: add the word embedded to the test's directive, and run go generate", method, n.Name()))
}
