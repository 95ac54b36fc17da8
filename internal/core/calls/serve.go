package calls

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/core/supervisor"
	"github.com/distkit/dist/internal/node/nodeproto"
	"github.com/distkit/dist/internal/stack"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/wire"
)

// A service is a function of dist.Serve, which each process of its node runs.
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

// serve adds a service to a node, and starts it unless the node is late. A function that does not come
// to listen is forgotten, so that the test can try another.
func (h *Hub) serve(ctx context.Context, e *endpoint, op string, s *service) error {
	e.mu.Lock()
	e.services = append(e.services, s) // first: a restart may be under way
	e.mu.Unlock()
	if e.node.Current() == nil {
		return nil
	}
	err := h.start(ctx, e, op, s)
	if err != nil && (ctx.Err() == nil || !errors.Is(err, ctx.Err())) {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.services = slices.DeleteFunc(e.services, func(o *service) bool { return o == s })
	}
	return err
}

// Resume starts the services of a node in its new process, and returns when they listen. The error is a
// *supervisor.LostError if the process exits first, and a diagnosis if the start timeout expires.
func (h *Hub) Resume(ctx context.Context, node int, op string) (err error) {
	e := h.endpoints[node]
	for _, s := range e.served() {
		if err = h.start(ctx, e, op, s); err != nil && ctx.Err() == nil {
			break
		}
	}
	return err
}

// start starts a service, even if ctx has ended, and waits until it listens.
func (h *Hub) start(ctx context.Context, e *endpoint, op string, s *service) error {
	p := e.node.Current()
	if p.Paused() {
		return errors.New("the node is paused: resume it first")
	}
	limited, cancel := context.WithTimeout(h.ctx, e.start)
	defer cancel()
	_, err := h.call(limited, e, op, nodeproto.MethodServe+s.function, s.argument)
	if err == nil {
		defer context.AfterFunc(ctx, cancel)()
		_, err = h.call(limited, e, op, nodeproto.MethodReady, nil)
	}
	switch {
	case errors.As(err, new(*supervisor.LostError)):
		h.noticed(p) // this error fails the test, unless that has asked to judge it
	case err == nil, h.ctx.Err() != nil:
	case errors.Is(err, context.DeadlineExceeded):
		return notListening(e, p, op, s)
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return err
}

// statusTimeout is how long a node may take to say what it listens on.
const statusTimeout = 2 * time.Second

// notListening diagnoses a service whose start timeout has expired. It returns nil if that listens after all.
func notListening(e *endpoint, p *supervisor.Process, op string, s *service) error {
	ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
	defer cancel()
	f := diagnostics.Failure{
		Phase: diagnostics.PhaseCall, Code: diagnostics.NodeHung, Op: op, Name: stack.ShortName(s.function),
		Limit: e.start, PID: p.Node.PID(), Log: engine.LogTail(p.Node),
	}
	body, _ := p.Node.Conn().Call(ctx, nodeproto.MethodStatus, nil)
	if status, err := wire.Unmarshal[nodeproto.Status](body); err == nil {
		if status.Unbound == nil {
			return nil
		}
		var ports []string
		for _, port := range status.Unbound {
			ports = append(ports, fmt.Sprintf("%s (%s)", port, status.Listen[port]))
		}
		f.Code, f.Err = diagnostics.NodeNotListening, errors.New("nothing listens on port "+strings.Join(ports, ", "))
		if f.Details = []string{f.Name + " has returned nil"}; status.Stacks != "" {
			f.Details = strings.Split(strings.TrimSpace(status.Stacks), "\n")
		}
	}
	return e.node.Diagnose(f)
}
