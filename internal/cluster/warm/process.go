package warm

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Process runs the test binary, and may become any node. It is starting, ready, or has failed.
type Process struct {
	Began      time.Time
	Dedicated  bool     // it was started for one specific node, and cannot be reused
	Served     []string // the last tests that had it, after each of which it was clean
	Assertions *antithesis.Output

	env      uint64 // the fingerprint of its environment
	deadline time.Time
	abort    context.CancelFunc // gives up the start
	handler  atomic.Pointer[wire.Handler]
	taken    atomic.Bool

	spawned chan struct{} // closed when node is set, or the start has failed
	node    engine.Node
	ready   chan struct{} // closed when took and err are set
	took    time.Duration
	err     error
	settled chan struct{} // closed when nothing more happens to it in the background
}

// start starts the process, and calls done when it is settled, which may be after start has returned.
func (p *Process) start(ctx context.Context, e engine.Engine, s engine.Spec, done func()) {
	spawned := sync.OnceFunc(func() { close(p.spawned) })
	s.Handler = p.handle
	s.Spawned = func(n engine.Node) {
		p.node = n
		spawned()
	}
	settle := func(err error) {
		p.took, p.err = time.Since(p.Began), err
		p.Assertions.ClaimOwn()
		close(p.ready)
		spawned()
		if err == nil && !p.taken.Load() {
			p.node.Conn().Call(ctx, nodeproto.MethodPing, rehearsal()) // Assign notices if it has died
		}
		p.abort()
		close(p.settled)
		done()
	}
	// A slow init must not keep a goroutine waiting while a test without a cluster runs.
	o := s.Launch
	if _, local := e.(*process.Engine); local {
		o.Greeted = settle
		s.Launch = o
	}
	n, err := e.Start(ctx, s)
	if p.node == nil { // it has failed, or the engine does not call Spawned
		p.node = n
	}
	if err != nil || o.Greeted == nil {
		settle(err)
	}
}

// rehearsal is an Identity in which every field has a value. A process is slower to decode its first Identity than later ones,
// so it gets this one while no test is waiting for it.
var rehearsal = sync.OnceValue(func() []byte {
	g := nodeproto.GroupIdentity{Group: "g", Size: 1, Addrs: map[string][]string{"p": {"a"}}}
	body, err := wire.Marshal(nodeproto.Identity{
		Cluster: "c", Name: "n", Dir: "d", Test: "t", Life: 1, Listen: map[string]string{"p": "a"}, GroupIdentity: g, Groups: []nodeproto.GroupIdentity{g},
	})
	if err != nil {
		panic(err) // strings and numbers
	}
	return body
})

func (p *Process) handle(ctx context.Context, method string, body []byte) ([]byte, error) {
	if h := p.handler.Load(); h != nil {
		return (*h)(ctx, method, body)
	}
	return nil, errors.New("the lease has ended")
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Node returns the process; nil if it does not exist yet, or never will.
func (p *Process) Node() engine.Node {
	if closed(p.spawned) {
		return p.node
	}
	return nil
}

// Ready reports whether the process has answered.
func (p *Process) Ready() bool { return closed(p.ready) && p.err == nil }

// Took returns how long the start took, or has taken so far.
func (p *Process) Took() time.Duration {
	if closed(p.ready) {
		return p.took
	}
	return time.Since(p.Began)
}

// dead reports whether the process has failed, has exited, or is about to.
func (p *Process) dead() bool { return closed(p.ready) && (p.err != nil || !engine.IsFit(p.node)) }

// broken reports whether the process has exited during its start, and nothing points to the machine or to a kill from outside.
func (p *Process) broken() bool {
	if !closed(p.ready) {
		return false
	}
	e, ok := errors.AsType[*engine.Error](p.err)
	if !ok || e.Exit == nil {
		return false
	}
	d := diagnostics.Diagnose(e.Failure)
	return blame.IsBroken(d) && (e.Exit.Signal == "" || blame.Of(d) == blame.Crash)
}

// Assign makes the process a node, and returns when it is ready. spawned is called as soon as it
// exists, and h answers its requests from then on.
func (p *Process) Assign(ctx context.Context, id nodeproto.Identity, h wire.Handler, spawned func(engine.Node)) error {
	body, err := wire.Marshal(id)
	if err != nil {
		return err
	}
	select {
	case <-p.spawned:
	case <-ctx.Done():
		return p.timedOut(ctx)
	}
	if p.node == nil {
		return p.err
	}
	spawned(p.node)
	conn := p.node.Conn()
	if closed(p.ready) { // it reads the message together with the test's first call
		err = conn.TellFirst(ctx, nodeproto.MethodAssign, body)
	} else {
		err = conn.Tell(nodeproto.MethodAssign, body)
	}
	select {
	case <-p.ready:
	case <-ctx.Done():
		return p.timedOut(ctx)
	}
	if p.err != nil {
		return p.err
	}
	if err == nil && id.Debug { // the node allows debuggers to attach once it has read its identity
		_, err = conn.Call(ctx, nodeproto.MethodPing, nil)
	}
	switch {
	case err == nil:
		p.handler.Store(&h)
		return nil
	case ctx.Err() != nil:
		return p.timedOut(ctx)
	}
	failed := p.failed(err)
	if errors.Is(err, wire.ErrClosed) {
		<-p.node.Done()
		failed.Exit = new(p.node.Exit())
	}
	return failed
}

// timedOut returns the error of an Assign whose context is done. If the start's own timeout has expired too, the engine is
// diagnosing the failure, and its error is more informative.
func (p *Process) timedOut(ctx context.Context) error {
	if time.Until(p.deadline) < 100*time.Millisecond {
		select {
		case <-p.ready:
			if p.err != nil {
				return p.err
			}
		case <-time.After(2 * time.Second):
		}
	}
	return p.failed(ctx.Err())
}

func (p *Process) failed(err error) *engine.Error {
	f := diagnostics.Failure{Phase: diagnostics.PhaseHandshake, Op: "start a node", Err: err}
	if n := p.Node(); n != nil {
		f.Log = engine.LogTail(n)
	}
	return &engine.Error{Failure: f}
}
