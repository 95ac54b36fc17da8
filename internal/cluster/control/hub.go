// Package control is the test's end of the control channels to nodes of the test binary: function
// calls, barriers, emitted values and stack dumps. Package node is the other end.
package control

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/dump"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/failure/unattended"
)

// A Config describes one lease of a cluster with nodes of the test binary.
type Config struct {
	Who      string
	Test     string // its name, for shared nodes
	Groups   []lease.Group
	Nodes    []*supervisor.Supervisor // of all groups, in order
	Recorder *lease.Recorder
	Say      func(node string, w nodeproto.Words) error // may be nil

	// Debugged is true if nodes may stop at breakpoints, so waits for them have no timeout.
	Debugged bool

	// Guard makes the engine clean up what nodes start outside their process groups, even if this process is killed. The
	// channel is closed once that protection is in place.
	Guard func() <-chan struct{}
}

// A Hub implements [lease.Calls].
type Hub struct {
	config    Config
	endpoints []*endpoint
	barriers  map[string]*barriers // by group; nil for a program's. Groups do not wait for each other.
	ctx       context.Context      // ends with the lease
	cancel    context.CancelFunc
	activity  activity
	witness   lease.Witness // of the lease
	isInterim bool          // it stands between two leases of shared nodes
	watching  atomic.Bool   // the timer that looks for long calls is armed
	stuck     sync.Map      // the set of functions that have been reported to the test as still running
}

// NewHub returns the hub of a cluster whose nodes have not been started.
func NewHub(c Config) *Hub {
	h := &Hub{config: c, barriers: make(map[string]*barriers)}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	for _, g := range c.Groups {
		first := len(h.endpoints)
		for i := range g.Nodes {
			e := &endpoint{node: c.Nodes[first+i], group: g.Name, index: i, start: g.Start}
			if c.Debugged {
				e.start = math.MaxInt64
			}
			if g.Program != nil {
				e.program = g.Program.Name
			}
			h.endpoints = append(h.endpoints, e)
		}
		if h.barriers[g.Name] = nil; g.Program == nil {
			h.barriers[g.Name] = newBarriers(h.ctx, h.endpoints[first:], c.Recorder, &h.activity)
		}
	}
	return h
}

// Open begins the lease. Its witness is told of each exit that a call or a barrier reveals to the test.
func (h *Hub) Open(w lease.Witness) { h.witness = w }

// Close ends the lease, and with it all waits.
func (h *Hub) Close() { h.cancel() }

// lastWords is how long after its deadline a call still waits for the function's own error. At a barrier, for example, that
// error says which participants were missing.
const lastWords = 300 * time.Millisecond

// Call implements [lease.Calls].
func (h *Hub) Call(ctx context.Context, node int, op, method string, body []byte) ([]byte, error) {
	e := h.endpoints[node]
	if e.program != "" {
		return nil, lease.NoFunctions(e.node.Name(), e.program)
	}
	if function, ok := strings.CutPrefix(method, nodeproto.MethodServe); ok {
		return nil, h.serve(ctx, e, op, &service{function, bytes.Clone(body)})
	}
	if !unattended.IsRoutine(ctx) {
		h.activity.begin(hasDeadline(ctx))
		defer h.activity.end(hasDeadline(ctx))
	}
	return h.call(ctx, e, op, method, body)
}

func (h *Hub) call(ctx context.Context, e *endpoint, op, method string, body []byte) ([]byte, error) {
	c := &call{Pending: dump.Pending{Op: op, Since: time.Now()}, argument: body, step: stepOf(ctx)}
	_, c.function, _ = strings.Cut(method, ":") // after MethodFunc or MethodServe
	if c.step != nil {
		method += nodeproto.StepMark + strconv.FormatUint(c.step.id, 10)
	}
	// Register the call first, so that either the end of the lease sees the call and does not reuse the process, or the call
	// sees that the lease has ended.
	e.begin(c)
	p, err := e.node.Current(), error(nil)
	if strings.HasPrefix(method, nodeproto.MethodFunc) {
		p, err = e.process(ctx)
	}
	switch {
	case p == nil:
		e.finish(c)
		return nil, cmp.Or(err, supervisor.ErrNotStarted)
	case h.ctx.Err() != nil:
		e.finish(c)
		return nil, lease.Over(h.config.Who)
	}
	h.watchLongCalls()
	result, err := h.send(ctx, e, p, c, method)
	id := e.finish(c)
	if c.step != nil {
		if text := c.step.returned(e.node.Name(), err); err != nil {
			e.setFailure(text)
		}
		h.barriers[e.group].review()
	}
	if id != 0 || !unattended.IsRoutine(ctx) { // a call whose beginning is recorded needs its end
		h.recordCall(e, c, id, result, err)
	}
	return result, err
}

func (h *Hub) send(ctx context.Context, e *endpoint, p *supervisor.Process, c *call, method string) ([]byte, error) {
	guarded := h.config.Guard()
	var late time.Duration
	if _, ok := ctx.Deadline(); ok && !p.Paused() {
		late = lastWords
	}
	result, err := p.Node.Conn().CallLate(ctx, method, c.argument, late)
	if <-guarded; err == nil {
		return result, nil
	}
	var panicked *wire.PanicError
	switch {
	case errors.Is(err, wire.ErrClosed):
		result, err = nil, e.node.Disconnected(ctx, p, c.Op, err)
		if errors.As(err, new(*supervisor.LostError)) && attended(ctx) {
			h.witness.Noticed(p)
		}
	case errors.Is(err, nodeproto.ErrMisuse):
		if report := unattended.Of(ctx); report != nil {
			report(misuse.Errorf("%s: %w", c.Op, err))
		}
	case errors.As(err, &panicked):
		panicked.Stack = stack.Trim(panicked.Stack)
		if report := unattended.Of(ctx); report != nil && !e.node.DiskFailed(p) {
			report(fmt.Errorf("%s: %w", c.Op, err))
		}
	}
	return result, err
}

// attended reports whether the test is going to look at the error of a call or a barrier.
func attended(ctx context.Context) bool { return unattended.Of(ctx) == nil }

// Pending returns the calls on a node that have not returned, the oldest first.
func (h *Hub) Pending(node int) []dump.Pending { return h.endpoints[node].pendingCalls() }

// Next implements [lease.Calls].
func (h *Hub) Next(ctx context.Context, node int, kind string) (body []byte, ok bool) {
	e := h.endpoints[node]
	if e.program != "" {
		return nil, false
	}
	values := e.emitted(kind)
	var exited <-chan struct{}
	if p := e.node.Current(); p != nil {
		exited = p.Exited()
	}
	select {
	case body = <-values:
		return body, true
	case <-ctx.Done():
	case <-h.ctx.Done():
	case <-exited:
	}
	select { // a value may have arrived just before
	case body = <-values:
		return body, true
	default:
		return nil, false
	}
}

// Dump implements [lease.Calls].
func (h *Hub) Dump(ctx context.Context, node int, quit time.Duration) dump.Dump {
	return h.endpoints[node].dump(ctx, quit)
}

// Barrier implements [lease.Calls].
func (h *Hub) Barrier(ctx context.Context, group, name string) error {
	op := fmt.Sprintf("wait at barrier %q", name)
	b, err := h.barriersOf(group)
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	h.activity.begin(hasDeadline(ctx))
	defer h.activity.end(hasDeadline(ctx))
	err = b.wait(ctx, theTest, name, nil)
	if err == errLeaseOver {
		return fmt.Errorf("%s: %w", op, lease.Over(h.config.Who))
	}
	if failed, ok := errors.AsType[*nodeproto.BarrierError](err); ok && attended(ctx) {
		for _, m := range failed.Missing {
			for _, e := range b.members {
				if p := e.node.Current(); e.node.Name() == m.Node && !p.Running() {
					h.witness.Noticed(p)
				}
			}
		}
	}
	return err
}

// Join implements [lease.Calls].
func (h *Hub) Join(group string, names ...string) error {
	b, err := h.barriersOf(group)
	if err != nil {
		return fmt.Errorf("join barriers %q: %w", names, err)
	}
	b.join(names)
	return nil
}

// Leave implements [lease.Calls].
func (h *Hub) Leave(nodes ...int) {
	for _, node := range nodes {
		if e := h.endpoints[node]; e.program == "" {
			e.left.Store(true)
			h.barriers[e.group].review()
		}
	}
}

// HasLeft implements [lease.Calls].
func (h *Hub) HasLeft(node int) bool { return h.endpoints[node].left.Load() }

func (h *Hub) barriersOf(group string) (*barriers, error) {
	b, ok := h.barriers[group]
	switch {
	case b != nil:
		return b, nil
	case ok:
		return nil, misuse.Mark(lease.ErrNoBarriers)
	}
	var names []string
	for _, g := range h.config.Groups {
		names = append(names, g.Name)
	}
	return nil, misuse.Errorf("each group has barriers of its own, and the cluster has the groups %s: use Cluster.Group", strings.Join(names, ", "))
}
