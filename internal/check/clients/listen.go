package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/sys/sleep"
)

// This file runs the calls that have no deadline, and in which the system pushes data to the client.

// A Push returns the step for a message that the system has sent, and whether to record it. The Driver serializes it with the
// methods of the Generator. A step with a key counts as data.
type Push func(*oplog.Symbols) (step oplog.Step, record bool)

// A Subscription is an adapter call without a deadline, during which the system pushes data to the client.
type Subscription struct {
	Method string // of the adapter
	Step   oplog.Step
	// Call runs until ctx is done. Anything that it pushes after that, or after it has returned, is dropped.
	Call func(ctx context.Context, adapter any, push func(Push)) error

	// Fresh and Ended are serialized like a Push. Fresh reports whether a step's data was written after healing: once the
	// faults are healed, only fresh data counts as a read. Ended may amend the operation before it is recorded.
	Fresh func(oplog.Step) bool
	Ended func(*oplog.Op)
}

// Connect prepares for Listen: it backs off after errors, waits while the history is too long, and dials if necessary. It
// reports whether the session is Connected.
func (s *Session) Connect() bool {
	c, d := s.c, s.c.d
	if c.errors > 0 {
		sleep.For(s.ctx, Rest(c.errors))
	}
	for mayBegin := false; !mayBegin; {
		var rest time.Duration
		d.mu.Lock()
		rest, mayBegin = d.throttle()
		d.mu.Unlock()
		if sleep.For(s.ctx, rest) != nil {
			return false
		}
	}
	if !c.dial(s.ctx) {
		c.errors++
	}
	return s.Connected()
}

// Break fails the test for a mistake of the adapter. It is safe for concurrent use.
func (s *Session) Break(m Misuse) { s.c.d.rec.Break(m) }

// Listen runs a subscription as a client of its own. Its operation is OK if it lasts until ctx ends, which must
// derive from the session's; otherwise the session is disconnected.
func (s *Session) Listen(ctx context.Context, sub Subscription) {
	c, d, adapter := s.c, s.c.d, s.c.adapter
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	d.mu.Lock()
	c.id = d.newID()
	op := c.open([]oplog.Step{sub.Step})
	d.listening[op] = sub.Method
	d.mu.Unlock()

	kind, served := kindOf(op.Steps), false
	push := func(p Push) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if ctx.Err() != nil {
			return
		}
		step, record := p(&d.log.Symbols)
		if !record {
			return
		}
		if step.Key != oplog.Nil {
			served = true
			d.worked.Or(uint32(kind))
			d.serve(op.Node, false, d.phase == injecting || sub.Fresh(step))
		}
		c.note(step, time.Now())
	}
	returned, done := context.WithCancelCause(context.Background())
	go func() {
		_, err := guard(d, kind, ctx, context.Background(), func(ctx context.Context) (any, error) { return nil, sub.Call(ctx, adapter, push) }, nil)
		done(cmp.Or(err, errors.New("it returned nil before its context ended")))
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.listening, op)
		d.rec.Wake()
	}()
	select {
	case <-returned.Done():
	case <-ctx.Done():
	}
	var failure string
	if ctx.Err() == nil && s.ctx.Err() == nil {
		failure = brief(context.Cause(returned))
	}
	cancel()
	c.endSubscription(op, sub, failure)

	if served || failure == "" {
		c.errors = 0
	}
	if failure != "" {
		c.errors++
	}
	// Many clients notice a context only between two reads, and Close interrupts the read.
	if failure != "" || sleep.For(returned, d.Timeout+maxGrace) == nil {
		c.disconnect()
	}
	select { // so that calls that never return do not pile up
	case <-returned.Done():
	case <-s.ctx.Done():
	}
}

// endSubscription records the operation of a subscription. failure is "" if the client ended the subscription itself.
func (c *client) endSubscription(op *oplog.Op, sub Subscription, failure string) {
	d := c.d
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.pending, c)
	op.Return, op.Outcome = time.Since(d.began), oplog.OK
	if failure != "" {
		op.Outcome, op.Error = oplog.Failed, failure
		d.served[op.Node].failure = d.log.Describe(op) + ": " + failure
	}
	sub.Ended(op)
	d.append(op)
	d.rec.Wake()
}

// awaitSubscriptions returns an error if a subscription still runs although its session has ended.
func (d *Driver) awaitSubscriptions() error {
	d.mu.Lock()
	open := len(d.listening)
	d.mu.Unlock()
	if open == 0 { // Demand would begin to measure the machine's load
		return nil
	}
	var method string
	timeout := d.rec.Demand(d.t, d.WaitTimeout(), func() bool {
		for _, method = range d.listening {
			return false
		}
		return true
	})
	if timeout == nil {
		return nil
	}
	err := fmt.Errorf("the adapter's %s hangs: it did not return within %s after its context had ended: make it return when ctx is done", method, timeout.Within)
	if timeout.Load == load.Starved {
		return timeout.Mark(err)
	}
	return finding.Finding{Kind: finding.Unusable}.Mark(err)
}
