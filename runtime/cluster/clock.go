package cluster

import (
	"context"
	"errors"
	"os"

	"github.com/distkit/dist/internal/clock"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/wire"
)

// changeClock is no Action, but refused in the same words.
const changeClock Action = "change the clock of"

// Clock serves this module's clock faults, and returns the status of the node's clock afterwards.
// It does not wait for a restart, which may need the change in order to become ready.
func (l *Hold) Clock(ctx context.Context, r clock.Request) (clock.Status, error) {
	_, release, err := l.alone(ctx, r.Node, changeClock)
	if err != nil {
		return clock.Status{}, err
	}
	defer release()
	n := l.nodes[r.Node]
	switch {
	case r.Check != nil:
		err = clock.Check(*r.Check, n.pid())
	case r.Set != nil:
		err = n.setClock(*r.Set)
	}
	return n.clock.Load().Status(), err
}

// Clock is Hold.Clock of the owner.
func (r *remote) Clock(ctx context.Context, request clock.Request) (clock.Status, error) {
	a, err := wire.Ask[clockAnswer](ctx, r.c.conn, methodClock, clockRequest{r.id, request})
	if err != nil {
		return clock.Status{}, r.c.lost("ask for the clock of "+r.node(request.Node), err)
	}
	return a.Status, a.Fault.err()
}

// setClock is called for one change at a time. A first one that fails leaves the node as it was.
func (n *node) setClock(s clock.Setting) error {
	c := n.clock.Load()
	first := c == nil
	if first {
		if err := clock.Check(s, n.pid()); err != nil {
			return err
		}
		c = clock.New()
		n.clock.Store(c)
	}
	if s == (clock.Setting{}) { // a process that is not traced has the machine's time already
		return c.Set(s)
	}
	if err := n.follow(n.newest()); err != nil {
		if first && c.Status().Started == 0 {
			n.clock.Store(nil)
		}
		return err
	}
	if err := c.Set(s); err != nil {
		return err
	}
	return n.follow(n.newest()) // one that has started meanwhile, while the clock looked healed
}

// follow gives a process the node's clock, if the node has one of its own.
func (n *node) follow(p engine.Node) error {
	c := n.clock.Load()
	if c == nil || p == nil {
		return nil
	}
	local, ok := p.(interface{ UseClock(*clock.Clock) error })
	if !ok {
		return errors.New("the node is not a process of this machine")
	}
	if err := local.UseClock(c); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}

// checkClock returns why a process that has just become ready cannot run on the node's clock. It
// lacks the clock only if that was set during its start.
func (n *node) checkClock(p engine.Node) error {
	c := n.clock.Load().ForStart()
	if c == nil {
		return nil
	}
	if err := n.follow(p); err != nil {
		return err
	}
	return clock.Check(c.Setting(), p.PID())
}
