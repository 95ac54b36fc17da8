package dist

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/distkit/dist/internal/cluster/node/functions"
	"github.com/distkit/dist/internal/cluster/session/call"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sys/private"
)

// Serve runs a server on every node of the cluster or group. The nodes then behave like a program
// whose main function is fn:
//
//	func serve(ctx context.Context) error {
//		ln, err := dist.Self(ctx).Listen("http")
//		if err != nil {
//			return err
//		}
//		return kv.Serve(ctx, ln, dist.Self(ctx).Dir())
//	}
//
// fn must be a package-level function. It can block, or return nil and leave its server running in
// the background. It runs again after every restart, whether by the test, nemesis.Run, explore.Run
// or a workload's Check. On a late node, it first runs when the node is started.
//
// Serve returns once each node has bound all of its ports, by TCP or UDP, with
// [runtime.Local.Listen] or on its [runtime.Local.ListenAddr]. It waits up to the configured
// start_timeout. [Call] and [Node.Do] block during a restart, and then run concurrently with fn, so
// shared state needs a lock.
//
// ctx bounds only the wait. When the node is stopped, or after the test and its cleanups finish, fn
// gets SIGTERM if it has called signal.Notify. Its context is canceled once its signal handler is
// done, and its listeners are closed last. If the handler exits the process, the node's cleanups do
// not run. fn has half of stop_timeout to return, or half a second at the end of the test, and an
// error that it returns meanwhile is only logged.
// An earlier error or a panic counts as an exit of the node:
// it fails the test, unless a fault explains it or [Node.Wait] expects it.
//
// A node can serve several functions. They start in order, and the first must bind all ports.
// Serving the same one again only waits for it. An error from Serve also fails the test. With
// [Cluster.Try], only misuse does, such as an unregistered function.
func (c *Cluster) Serve(ctx context.Context, fn func(context.Context) error) error {
	tbOf(c).Helper()
	return run(ctx, c, serving, fn, nil, struct{}{})
}

// Serve runs a server function on one node, as [Cluster.Serve] does on all.
func (n *Node) Serve(ctx context.Context, fn func(context.Context) error) error {
	tbOf(n).Helper()
	return run(ctx, n, serving, fn, nil, struct{}{})
}

// Serve is [Cluster.Serve] for a function with an argument, which is copied as by [Call]. Restarts
// reuse the same argument. To change it, call Serve again while the node is down.
func Serve[On *Cluster | *Node, In any](ctx context.Context, on On, fn func(context.Context, In) error, in In) error {
	tbOf(on).Helper()
	return run(ctx, on, serving, fn, reflect.TypeFor[In](), in)
}

// Do runs fn concurrently on every node of the cluster or group, and waits for it. It is like
// [CallAll] for a function with no argument or result, except that any error also fails the test.
// With [Cluster.Try], only misuse does, such as an unregistered function.
func (c *Cluster) Do(ctx context.Context, fn func(context.Context) error) error {
	tbOf(c).Helper()
	return run(ctx, c, doing, fn, nil, struct{}{})
}

// Do runs a function on one node, as [Cluster.Do] does on all.
func (n *Node) Do(ctx context.Context, fn func(context.Context) error) error {
	tbOf(n).Helper()
	return run(ctx, n, doing, fn, nil, struct{}{})
}

// Do is [Cluster.Do] for a function with an argument, which is copied as by [Call].
func Do[On *Cluster | *Node, In any](ctx context.Context, on On, fn func(context.Context, In) error, in In) error {
	tbOf(on).Helper()
	return run(ctx, on, doing, fn, reflect.TypeFor[In](), in)
}

// nodesOf returns the nodes of a *Cluster or a *Node. For a nil pointer it returns one nil node.
func nodesOf(on any) []*Node {
	if c, _ := on.(*Cluster); c != nil {
		return c.nodes
	}
	n, _ := on.(*Node)
	return []*Node{n}
}

// tbOf returns the test that a *Cluster or a *Node belongs to, so that the caller can call Helper.
// on may be a nil pointer.
func tbOf(on any) interface{ Helper() } {
	if n := nodesOf(on)[0]; n != nil {
		return n.held.T()
	}
	if r := current(); r != nil {
		return r.held.T()
	}
	return noTest{}
}

type noTest struct{}

func (noTest) Helper() {}

// A mode says how run runs a function.
type mode int

const (
	doing mode = iota
	serving
)

// run implements Serve and Do. arg is the type of fn's argument, or nil if fn takes none.
func run[In any](ctx context.Context, on any, m mode, fn any, arg reflect.Type, in In) error {
	nodes := nodesOf(on)
	r := testOf(nodes...)
	r.stopIfDoomed()
	f, err := functions.LookupPlain(fn, arg)
	switch {
	case err != nil:
		err = call.Mistake(err)
	case slices.Contains(nodes, nil):
		err = call.Mistake(errors.New("run a function: the cluster or the node is nil"))
	case m == serving:
		err = call.Serve(ctx, reached(nodes), f, in)
	default:
		defer working(nodes...)()
		_, err = call.All[In, struct{}](ctx, reached(nodes), f, in)
	}
	// With Try, the test expects errors. A misuse of dist must not be mistaken for an expected error.
	mistaken := call.IsMistake(err) || call.IsMisuse(err)
	if r == nil && mistaken && nodes[0] != nil {
		r = &tester{held: nodes[0].held}
	}
	if err == nil || r == nil {
		return err
	}
	meaning := call.Meaning(err)
	if mistaken {
		meaning = finding.Refusal(err)
	} else if m == serving {
		meaning = nodes[0].meaningOfStart(err)
	}
	r.held.T().Helper()
	r.held.Fail(meaning.Text(err.Error()))
	return err
}

// meaningOfStart classifies the error of a server's start. In a search, one before any fault counts as a mistake in the setup.
func (n *Node) meaningOfStart(err error) finding.Finding {
	if len(private.Get(n).Applied()) == 0 {
		return finding.Refusal(err)
	}
	return call.Meaning(err)
}
