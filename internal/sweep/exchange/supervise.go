package exchange

import (
	"cmp"
	"context"
	"fmt"

	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// This file acts as the service's supervisor.

// nameOf returns the name of one end of a link.
func (s *sweep) nameOf(end int) string {
	switch {
	case end == fault.Client:
		return fault.ClientName
	case end < fault.Client: // see fault.Tap
		end = s.first()
	}
	return s.Node(end).Name
}

// memberAt returns the member that takes part in an exchange.
func (s *sweep) memberAt(e *tap.Exchange) int {
	switch {
	case e.OfClient():
		return e.Link.To
	case e.Link.From < fault.Client: // see fault.Tap
		return s.first()
	}
	return e.Link.From
}

func (r *run) kill(ctx context.Context, member int) error {
	r.note(r.s.nameOf(member), "killed")
	return r.s.Kill(ctx, member)
}

func (r *run) restart(ctx context.Context, member int) {
	s := r.s
	r.restarted = true
	err := s.Restart(ctx, member)
	if err == nil && s.Started != nil {
		c := r.start(ctx, "the function given to Started", firstTimeout, func(ctx context.Context) error { return s.Started(ctx, member) })
		<-c.done
		err = cmp.Or(c.misuse, c.err)
	}
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		r.fail(fmt.Errorf("%s does not start again: %w", s.nameOf(member), err))
		return
	}
	r.note(s.nameOf(member), "restarted")
}

// bounce gives a node a new process.
func (r *run) bounce(ctx context.Context, member int) error {
	err := r.kill(ctx, member)
	r.restart(ctx, member)
	return err
}

// canRestart reports whether the service comes back by itself when a node is restarted.
func (s *sweep) canRestart() bool { return s.Started != nil || s.Serves() }

// revive restarts the nodes that have exited by themselves.
func (r *run) revive(ctx context.Context) {
	r.notePanics()
	blamed := cmp.Or(r.after, r) // a retry may finish before the exit is noticed
	for _, member := range r.s.Members() {
		if ctx.Err() != nil {
			return
		}
		if x := r.s.Exited(ctx, member, blamed.outageOf(member)); x != nil {
			blamed.noteExit(member, x)
			r.restart(ctx, member)
		}
	}
}

// notePanics fails a run for the panics that the service has survived since the last call.
func (r *run) notePanics() {
	select {
	case err := <-r.panics:
		if r.crash(err); err == errAssertion {
			r.s.stopped = "the test has already failed, so dist could not detect another failed assertion"
		}
	default:
	}
	for _, err := range r.s.Panics() {
		cmp.Or(r.after, r).crash(err)
	}
}

// noteExit fails the run for the exit of a node, unless that is excused.
func (r *run) noteExit(member int, x *Exit) {
	r.note(r.s.nameOf(member), "exited")
	if x.Excused {
		r.s.excused = append(r.s.excused, x.Err)
		return
	}
	r.crash(x.Err)
	r.exited = true
}

// outageOf returns when the sweep last broke a connection that a node may have needed. To hold a request beyond the lease
// counts as that, since it fences the node.
func (r *run) outageOf(member int) exit.Outage {
	hitNode := r.caught != nil && !r.caught.OfClient()
	breaksConnection := r.way != tap.Held || r.s.Lease > 0
	switch {
	case hitNode && breaksConnection && r.s.memberAt(r.caught) == member:
		return exit.CurrentOutage
	case r.caught != nil || r.s.hit != nil:
		return exit.EarlierOutage
	}
	return exit.NoOutage
}
