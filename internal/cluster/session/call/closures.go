package call

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/cluster/node/functions"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/runtime/manager"
)

// This file runs closures on embedded nodes. Those share the test's memory, so only a number has to be sent.

// A closure is a function of the test's that a node is to run.
type closure struct {
	node   *manager.Node
	fn     func(context.Context) error
	values context.Context
	adopt  func() (done func()) // for Run: see simulated.Delegate
	result atomic.Pointer[error]
	lease  atomic.Pointer[node.Lease] // of the latest start that has called it
}

var (
	closures    sync.Map // of *closure, by number
	lastClosure atomic.Int64
)

// register enters the functions of embedded nodes. No other process has to know them.
var register = sync.OnceFunc(func() {
	functions.Func(nodeproto.FunctionEmbed, startClosure)
	functions.Func(nodeproto.FunctionRun, runClosure)
})

func add(c *closure) (number int64) {
	register()
	number = lastClosure.Add(1)
	closures.Store(number, c)
	return number
}

// Embed has a node call start, now and after each restart. It replaces any earlier closure, and is not called yet if the node is down.
func Embed(ctx context.Context, n *manager.Node, start func(context.Context) error) error {
	number := add(&closure{node: n, fn: start, values: ctx})
	_, err := send(ctx, n, "start "+n.Name(), nodeproto.MethodServe+nodeproto.FunctionEmbed, number)
	return err
}

// EmbedAll is Embed for several nodes at once.
func EmbedAll(ctx context.Context, nodes []*manager.Node, start func(ctx context.Context, i int) error) error {
	return each(nodes, func(i int, n *manager.Node) error {
		return Embed(ctx, n, func(ctx context.Context) error { return start(ctx, i) })
	})
}

// Run has a node call fn, and returns its very error. If the node is down or dies first, the error is a *supervisor.LostError.
func Run(ctx context.Context, n *manager.Node, fn func(context.Context) error) error {
	c := &closure{node: n, fn: fn, values: ctx, adopt: simulated.Delegate()}
	number := add(c)
	defer closures.Delete(number)
	_, err := send(ctx, n, "run a closure on "+n.Name(), nodeproto.MethodFunc+nodeproto.FunctionRun, number)
	result := c.result.Load() // even after an error, so that what fn has written is ordered before the caller's reads
	if err != nil {
		return err
	}
	return *result
}

// LacksCleanup reports whether a node has started a server, and has given it no cleanup.
func LacksCleanup(n *manager.Node) (lacks bool) {
	for _, found := range closures.Range {
		c := found.(*closure)
		if l := c.lease.Load(); c.node == n && l != nil {
			if l.HasCleanups() {
				return false
			}
			lacks = true
		}
	}
	return lacks
}

// Forget drops the closures of nodes whose lease has ended.
func Forget(nodes []*manager.Node) {
	for number, c := range closures.Range {
		if slices.Contains(nodes, c.(*closure).node) {
			closures.Delete(number)
		}
	}
}

func startClosure(ctx context.Context, number int64) (struct{}, error) {
	c, ok := closures.Load(number)
	if !ok {
		return struct{}{}, errAbandoned
	}
	c.(*closure).lease.Store(node.Self(ctx))
	err := c.(*closure).call(ctx, simulated.OfEmbed)
	if err == nil {
		simulated.Replace()
	}
	return struct{}{}, err
}

// runClosure gives the closure a goroutine of its own, on which a panic is a crash of the node.
func runClosure(ctx context.Context, number int64) (struct{}, error) {
	found, ok := closures.Load(number)
	if !ok {
		return struct{}{}, errAbandoned
	}
	c, done := found.(*closure), make(chan struct{})
	go func() {
		err := errors.New("the closure has exited its goroutine, as FailNow does")
		defer close(done)
		defer c.result.Store(&err)
		defer c.adopt()()
		err = c.call(ctx, simulated.OfRun)
	}()
	<-done
	return struct{}{}, nil
}

var errAbandoned = errors.New("the test no longer waits for the closure")

func (c *closure) call(ctx context.Context, of simulated.Closure) error {
	simulated.Visit(of)
	return c.fn(withValues{ctx, c.values})
}

// withValues is the context of a node, with the values of the caller's.
type withValues struct {
	context.Context
	values context.Context
}

func (c withValues) Value(key any) any {
	if v := c.Context.Value(key); v != nil {
		return v
	}
	return c.values.Value(key)
}
