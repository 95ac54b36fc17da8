package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A service is a function passed to dist.Serve. Each process of its node runs it.
type service struct {
	function string
	argument []byte
}

func (e *endpoint) served() []*service {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.services)
}

// Serves implements [lease.Calls].
func (h *Hub) Serves(node int) bool { return len(h.endpoints[node].served()) > 0 }

// serve adds a service to a node, and starts it unless the node is a late node that has not been started. A service that fails
// to start through its own fault is removed, so that the test can try another. If the node is down and already has the service,
// serve only replaces its argument.
func (h *Hub) serve(ctx context.Context, e *endpoint, op string, s *service) error {
	p := e.node.Current()
	e.mu.Lock()
	i := slices.IndexFunc(e.services, func(o *service) bool { return o.function == s.function })
	changes := i >= 0 && !p.Running()
	if changes || i >= 0 && s.function == nodeproto.FunctionEmbed { // a harness may shut a server down itself, and embed another
		e.services[i] = s
	} else if i < 0 {
		e.services = append(e.services, s)
	}
	e.mu.Unlock()
	if p = e.node.Current(); p == nil || changes { // read it again: a restart that missed the new service may have finished
		return nil
	}
	ran := p.Running()
	err := h.start(ctx, e, op, s, false)
	lost, _ := errors.AsType[*supervisor.LostError](err)
	if err == nil || ctx.Err() != nil && errors.Is(err, ctx.Err()) || ran && lost != nil && lost.Diagnosis == nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.services = slices.DeleteFunc(e.services, func(o *service) bool { return o == s })
	return err
}

// Start starts a node and its services, and returns when they listen. Calls wait until then. The error is a
// *supervisor.LostError if the process exits first. Like a program that does not become ready, the node is
// down after any error. With noWait, Start does not wait until they listen.
func (h *Hub) Start(ctx context.Context, node int, op string, c *supervisor.Control, noWait bool) error {
	e := h.endpoints[node]
	if h.Serves(node) {
		started := make(chan struct{})
		e.starting.Store(&started)
		defer close(started)
		defer e.starting.Store(nil)
	}
	if err := c.Launch(ctx, noWait); err != nil {
		return err
	}
	for _, s := range e.served() {
		if err := h.start(ctx, e, op, s, noWait); err != nil {
			c.Kill("killed, because it did not listen in time")
			return err
		}
	}
	return nil
}

// process returns the process that a function call goes to, or nil if the node has never been started.
func (e *endpoint) process(ctx context.Context) (*supervisor.Process, error) {
	for {
		p := e.node.Current() // read this first, so that a new process is either ready or seen to be starting
		started := e.starting.Load()
		if started == nil || !p.Running() {
			return p, nil
		}
		select {
		case <-*started:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Retire tells a node that the errors of its services no longer count. It reports whether the node has services and has
// answered. At the end of a lease, all nodes must be retired before any is stopped, since a function may fail because another
// node is gone.
func (h *Hub) Retire(ctx context.Context, node int) bool {
	p := h.endpoints[node].node.Current()
	if !h.Serves(node) || !p.Running() || p.Paused() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	_, err := p.Node.Conn().Call(ctx, nodeproto.MethodRetire, nil)
	return err == nil
}

// start starts a service, even if ctx has ended, and waits until it listens unless noWait is set.
func (h *Hub) start(ctx context.Context, e *endpoint, op string, s *service, noWait bool) (err error) {
	p := e.node.Current()
	done := h.witness.Serving(e.node.Name(), p)
	defer func() { done(err) }()
	if p.Paused() {
		return errors.New("the node is paused: resume it first")
	}
	limited, cancel := context.WithTimeout(h.ctx, e.start)
	defer cancel()
	h.activity.begin(hasDeadline(ctx)) // the start timeout does not count, since no test waits for it on purpose
	defer h.activity.end(hasDeadline(ctx))
	_, err = h.call(limited, e, op, nodeproto.MethodServe+s.function, s.argument)
	if err == nil && !noWait {
		defer context.AfterFunc(ctx, cancel)()
		_, err = h.call(limited, e, op, nodeproto.MethodReady, nil)
	}
	switch {
	case err == nil, h.ctx.Err() != nil, errors.As(err, new(*supervisor.LostError)):
	case errors.Is(err, context.DeadlineExceeded):
		return notListening(e, p, op, s)
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return err
}

// statusTimeout is how long a node may take to say what it listens on.
const statusTimeout = 2 * time.Second

// notListening diagnoses a service whose start timeout has expired. It returns nil if the service turns out to be listening.
func notListening(e *endpoint, p *supervisor.Process, op string, s *service) error {
	ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
	defer cancel()
	f := diagnostics.Failure{
		Phase: diagnostics.PhaseCall, Code: diagnostics.NodeHung, Op: op, Name: stack.ShortName(s.function),
		Limit: e.start, PID: p.Node.PID(), Log: engine.LogTail(p.Node),
	}
	body, _ := p.Node.Conn().Call(ctx, nodeproto.MethodStatus, nil)
	if status, err := wire.Unmarshal[nodeproto.Status](body); err == nil {
		if status.Starting {
			f.Doing = "the closure of Embed, which has to leave its server running in the background"
			f.Details = strings.Split(strings.TrimSpace(status.Stacks), "\n")
			return e.node.Diagnose(f)
		}
		if status.Unbound == nil {
			return nil
		}
		var ports []string
		for _, port := range status.Unbound {
			ports = append(ports, fmt.Sprintf("%s (%s)", port, status.Listen[port]))
		}
		f.Code, f.Err = diagnostics.NodeNotListening, errors.New("nothing listens on port "+strings.Join(ports, ", "))
		if status.Bound != nil {
			f.Err = fmt.Errorf("%w; the node listens on %s", f.Err, strings.Join(status.Bound, ", "))
		}
		if f.Details = []string{f.Name + " has returned nil"}; status.Stacks != "" {
			f.Details = strings.Split(strings.TrimSpace(status.Stacks), "\n")
		}
	}
	return e.node.Diagnose(f)
}
