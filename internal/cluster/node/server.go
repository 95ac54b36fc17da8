package node

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/node/functions"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/node/profile"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/clock/realtime"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/workdir"
)

// A Parent is a node's view of the test process that started it. [process.Child] implements it.
type Parent interface {
	Serve(h wire.Handler, ready func(*wire.Conn)) error
	Abandoned()
}

// Adopted is set by an init function if this process is to serve calls although no engine has
// started it.
var Adopted Parent

// Divert serves calls and exits if this process is a node. It returns only if this process is to run the tests.
// m is the argument of dist.Main.
func Divert(m any) {
	parent := Adopted
	if c := process.Inherited(); c != nil {
		parent = c
	}
	if parent != nil {
		inputs.Report(m)
		Serve(parent)
	}
}

// Serve answers the test side until the control channel closes, and then exits. It does not return, because the code after
// dist.Main in a TestMain is only for the test side.
func Serve(c Parent) {
	if !flag.Parsed() {
		parseFlags(flag.CommandLine, os.Args[1:])
	}
	profile.SetRates()
	n := &nodeSide{}
	err := c.Serve(n.handle, func(c *wire.Conn) {
		n.conn = c
		c.Hear(n.hear)
	})
	if n.stopped.Load() {
		if lost := lostFailures(); lost != nil {
			fmt.Fprintln(os.Stderr, crashlog.Undelivered+strings.Join(lost, "\n"))
			os.Exit(1)
		}
		os.Exit(0) // writes coverage; the race detector may turn it into 66
	}
	fmt.Fprintf(os.Stderr, "dist: the control channel ended: %v\n", err)
	c.Abandoned()
	os.Exit(1)
}

// parseFlags gives the package's own flags the values they have on the test
// side. Flags that only the test side defines are not an error here.
func parseFlags(f *flag.FlagSet, args []string) {
	out := f.Output()
	f.SetOutput(io.Discard)
	f.Init(f.Name(), flag.ContinueOnError)
	for f.Parse(args) != nil {
		// The word after an unknown flag may be its value.
		if args = f.Args(); len(args) > 0 && !strings.HasPrefix(args[0], "-") {
			args = args[1:]
		}
	}
	f.Init(f.Name(), flag.ExitOnError)
	f.SetOutput(out)
}

// nodeSide answers the requests of the test side.
type nodeSide struct {
	embedding *Embedding
	conn      *wire.Conn // to the test side
	mu        sync.Mutex
	local     *Lease    // of the current lease
	turn      *Lease    // of the calls of the current test, if the node is shared; nil before its first call
	base      *baseline // nil if the node cannot be kept
	profile   *profile.Profiler
	stopped   atomic.Bool
}

func (n *nodeSide) handle(ctx context.Context, method string, body []byte) ([]byte, error) {
	if name, ok := strings.CutPrefix(method, nodeproto.MethodFunc); ok {
		return n.call(ctx, name, body)
	}
	if name, ok := strings.CutPrefix(method, nodeproto.MethodServe); ok {
		l := n.lease()
		f, err := begin(l, name)
		if err == nil {
			defer l.done()
			err = l.serve(f, body)
		}
		return nil, err
	}
	switch method {
	case nodeproto.MethodReady:
		return nil, n.lease().awaitReady(ctx)
	case nodeproto.MethodRetire:
		n.lease().retire()
		return nil, nil
	case nodeproto.MethodStatus:
		return n.lease().status()
	case nodeproto.MethodPing:
		return nil, nil
	case nodeproto.MethodChdir:
		move, err := wire.Unmarshal[workdir.Move](body)
		if err != nil {
			return nil, fmt.Errorf("decode the working directory: %w", err)
		}
		return nil, move.Follow()
	case nodeproto.MethodReset:
		if l := n.lease(); l != nil && l.wantsSignal() { // the node is stopped instead
			return nil, errors.New("a handler of SIGTERM may exit")
		}
		report := n.end(ending{grace: discardGrace})
		n.mu.Lock()
		base := n.base
		n.mu.Unlock()
		if base != nil {
			base.Compare(ctx, &report)
			if err := base.Restore(); err != nil {
				return nil, fmt.Errorf("restore the working directory and the environment: %w", err)
			}
		}
		if lostFailures() != nil { // the node is stopped instead, and its exit status tells
			return nil, errors.New("a failure has not reached its test")
		}
		return wire.Marshal(report)
	case nodeproto.MethodEndTurn:
		return wire.Marshal(nodeproto.EndReport{Errors: n.endTurn()})
	case nodeproto.MethodProfile:
		r, err := wire.Unmarshal[nodeproto.ProfileRequest](body)
		if err != nil {
			return nil, fmt.Errorf("decode the request for a profile: %w", err)
		}
		return profile.Record(ctx, r)
	case nodeproto.MethodExit:
		n.embedding.exit(nodeproto.ExitKilled)
	case nodeproto.MethodStacks:
		return stack.All(), nil
	case nodeproto.MethodStop:
		grace, _ := time.ParseDuration(string(body))
		n.stopped.Store(true)
		n.conn.Finish()
		return wire.Marshal(n.end(ending{grace: cmp.Or(grace, discardGrace), keepsData: grace != 0}))
	}
	return nil, fmt.Errorf("a node does not know the request %q", method)
}

// hear handles the message that assigns the node its identity.
func (n *nodeSide) hear(method string, body []byte) {
	id, err := wire.Unmarshal[nodeproto.Identity](body)
	if method != nodeproto.MethodAssign || err != nil {
		panic(fmt.Sprintf("a node was told %q, which it does not understand: %v", method, err)) // cannot happen: the sender is the same binary
	}
	n.assign(id)
}

func (n *nodeSide) assign(id nodeproto.Identity) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.local = newLease(id, n.conn)
	if n.local.embedding = n.embedding; n.embedding != nil {
		return
	}
	switch {
	case !id.Baseline:
		n.base = nil
	case n.base == nil:
		n.base = newBaseline()
	default:
		// Keep the baseline: a node that was found clean at the end of a lease is still in the state that it began the lease
		// with.
	}
	for _, v := range nodeproto.NoProxy(os.Environ(), &id) { // the baseline undoes this
		name, value, _ := strings.Cut(v, "=")
		os.Setenv(name, value)
	}
	if id.Debug {
		allowTracer()
	}
	n.profile = profile.Start(id)
}

// lease returns the current lease; nil before the first.
func (n *nodeSide) lease() *Lease {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.local
}

// leaseOfCalls is like lease. On a shared node, calls have a lease apart from that of the services, which ends with their test.
func (n *nodeSide) leaseOfCalls(ctx context.Context) (*Lease, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.local == nil || !n.local.id.Shared {
		return n.local, nil
	}
	if n.turn == nil {
		test, err := n.conn.Call(ctx, nodeproto.MethodTestName, nil)
		if err != nil {
			return nil, fmt.Errorf("ask which test is using the shared node: %w", err)
		}
		id := n.local.id
		id.Test, id.Shared = string(test), false
		n.turn = newLease(id, n.conn)
	}
	return n.turn, nil
}

// endTurn ends the lease of a shared node's calls, and returns what its cleanups panicked with.
func (n *nodeSide) endTurn() []string {
	n.mu.Lock()
	l := n.turn
	n.turn = nil
	n.mu.Unlock()
	if l == nil {
		return nil
	}
	l.cancel()
	return l.cleanUp()
}

// begin counts a new call of a function. Unless it fails, the caller must call the lease's done method.
func begin(l *Lease, name string) (*functions.Function, error) {
	f := functions.Named(name)
	if f == nil {
		// Both sides are the same binary, so the tables can differ only if a call of Register is conditional.
		return nil, fmt.Errorf("function %s is registered in the test process, but not on the node: call dist.Register in an init, unconditionally", name)
	}
	if l == nil || !l.begin() {
		return nil, errEnded
	}
	return f, nil
}

func (n *nodeSide) call(ctx context.Context, name string, body []byte) (out []byte, err error) {
	name, joined, _ := strings.Cut(name, nodeproto.StepMark)
	step, _ := strconv.ParseUint(joined, 10, 64)
	l, err := n.leaseOfCalls(ctx)
	if err != nil {
		return nil, err
	}
	f, err := begin(l, name)
	if err != nil {
		return nil, err
	}
	defer l.done()
	defer func() {
		v := recover()
		if m := recoveredMisuse(v); m != nil {
			err = m
		} else if v != nil {
			panic(v) // for package wire, which still finds its frames on the stack
		}
	}()
	if out, err = f.Run(&callContext{Context: ctx, l: l, step: step}, body); err != nil {
		return nil, withCause(l.explainBind(err))
	}
	return out, nil
}

// A callContext is the context of a function that runs on a node.
type callContext struct {
	context.Context
	l    *Lease
	step uint64 // joins the calls of one CallAll; 0 for a single one
	once sync.Once
	t    *nodeT // see T
}

type callKey struct{}

// Value implements context.Context.
func (c *callContext) Value(key any) any {
	switch key {
	case localKey{}:
		return c.l
	case callKey{}:
		return c
	}
	return c.Context.Value(key)
}

// end ends the lease, waiting a little for calls that have been cancelled.
func (n *nodeSide) end(e ending) nodeproto.EndReport {
	n.mu.Lock()
	l, profiler := n.local, n.profile
	n.profile = nil
	n.mu.Unlock()
	if l == nil {
		return nodeproto.EndReport{} // it has not learned its identity yet
	}
	defer profiler.Finish()
	report := nodeproto.EndReport{Errors: l.end(e)}
	for pause := 10 * time.Microsecond; l.running() > 0 && pause < 50*time.Millisecond; pause *= 2 {
		time.Sleep(realtime.Local(pause))
	}
	report.Calls = l.running()
	return report
}
