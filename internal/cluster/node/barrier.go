package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/cluster/wire/errkey"
)

// arrivals numbers the waits at barriers of this node.
var arrivals atomic.Uint64

// Barrier implements runtime.Local.Barrier, which documents it.
func (l *Lease) Barrier(ctx context.Context, name string) error {
	err := l.meet(ctx, name)
	if c, ok := ctx.Value(callKey{}).(*callContext); ok && err != nil && c.t != nil {
		c.t.exit(withCause(err))
	}
	return err
}

func (l *Lease) meet(ctx context.Context, name string) error {
	op := fmt.Sprintf("wait at barrier %q", name)
	r := nodeproto.BarrierRequest{ID: arrivals.Add(1), Name: name, OutlastsTest: l.id.Shared}
	_, r.HasDeadline = ctx.Deadline()
	if c, ok := ctx.Value(callKey{}).(*callContext); ok {
		r.Step = c.step
	}
	body, err := wire.Marshal(r)
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	if l.ctx.Err() != nil {
		return fmt.Errorf("%s: the lease of this node has ended", op)
	}
	// That ctx ends is told to the test side, which decides whether that was
	// before all had met: the answer is the same for everybody.
	leave := func() { l.conn.Call(context.WithoutCancel(ctx), nodeproto.MethodBarrierLeave, body) }
	defer context.AfterFunc(ctx, leave)()
	defer context.AfterFunc(l.ctx, leave)() // the node is being stopped
	b, err := l.conn.Call(context.WithoutCancel(ctx), nodeproto.MethodBarrier, body)
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	answer, err := wire.Unmarshal[nodeproto.BarrierAnswer](b)
	if err != nil {
		return fmt.Errorf("%s: decode the answer: %w", op, err)
	}
	if !answer.Failed {
		return nil
	}
	e := &nodeproto.BarrierError{Name: name, Arrived: answer.Arrived, Missing: answer.Missing}
	if answer.GaveUp {
		if e.Err = ctx.Err(); e.Err == nil {
			e.Err = fmt.Errorf("the lease of this node has ended: %w", context.Canceled)
		}
	}
	return e
}

// withCause tags the error of a barrier with who was missing, and with whatever the function has
// appended to it. Who had arrived is left out: that depends on when each node gave up.
func withCause(err error) (tagged error) {
	tagged = err
	defer func() { recover() }() // the methods of a user's error may panic, as on a nil pointer
	if e, ok := errors.AsType[*nodeproto.BarrierError](err); ok {
		_, appended, _ := strings.Cut(err.Error(), e.Error())
		tagged = errkey.With(err, errkey.Key(fmt.Sprintf("%q%s", e.Missing, appended)))
	}
	return tagged
}
