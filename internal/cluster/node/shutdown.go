package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/clock/realtime"
)

// This file stops services. A program is stopped with a signal, and the kernel knows whether it has a handler. A function may
// handle SIGTERM, watch its context, return only when its listener is closed, or never return. So the node inspects what the
// function's goroutines do.

// A serviceContext records whether a function has ever checked for cancellation.
type serviceContext struct {
	context.Context
	l *Lease
}

func (c serviceContext) Done() <-chan struct{} { return willClose(c.l.Context().Done()) }
func (c serviceContext) Err() error            { return c.l.Context().Err() }

// retire makes the node ignore the errors of services from now on. A service that is already failing still makes the process
// exit.
func (l *Lease) retire() {
	if all := l.started(); len(all) > 0 && !l.retired.Load() {
		poll(maxBusy, func() bool {
			return !slices.ContainsFunc(all, func(s *service) bool { return s.isBusy() || s.failed.Load() })
		})
	}
	l.retired.Store(true)
}

// An ending says why a lease ends on a node.
type ending struct {
	grace     time.Duration // how long services may take to return
	keepsData bool          // the test goes on, and may look at what the services have left
}

// shutDown signals the services, calls cancel, and then calls cleanUp, which closes the listeners. Services that can return get
// time to do so before cleanUp, since a server treats an unexpectedly closed listener as a failure.
func (l *Lease) shutDown(e ending, cancel, cleanUp func()) {
	l.retire()
	all, deadline, overdue := l.started(), time.Now().Add(realtime.Local(e.grace)), false
	handling := func() bool { return false }
	if l.wantsSignal() {
		handling = l.terminate(e.grace)
	}
	unfinished := handling() // before the context wakes workers, which would be mistaken for handlers
	after := func(step func(), told bool) {
		if len(all) == 0 || overdue || !told {
			step()
			return
		}
		settleAfter(step)
		poll(realtime.Until(deadline), func() bool { return !slices.ContainsFunc(all, (*service).mayReturn) })
		if overdue = time.Now().After(deadline); overdue {
			l.tellOverdue(e.grace)
		}
	}
	after(cancel, l.watched.Load())
	after(cleanUp, l.watched.Load() || l.HasCleanups())
	for _, s := range all {
		name := stack.ShortName(s.function.Name)
		switch {
		case !e.keepsData, overdue && s.mayReturn():
		case !s.hasReturned():
			fmt.Fprintf(l.log(), "%s was cut off: to shut down, return on SIGTERM or at the end of the context, within %v\n", name, e.grace.Round(time.Millisecond))
		case unfinished && handling():
			fmt.Fprintf(l.log(), "%s was cut off: it has returned, but a goroutine was still handling SIGTERM\n", name)
		case s.err != nil && !errors.Is(s.err, context.Canceled) && !errors.Is(s.err, net.ErrClosed):
			fmt.Fprintf(l.log(), "%s has stopped with an error: %v\n", name, s.err)
		}
	}
}

// settleAfter calls step, and waits until the goroutines that it has woken have reacted.
func settleAfter(step func()) {
	before := busyGoroutines()
	step()
	poll(maxBusy, func() bool {
		return !slices.ContainsFunc(busyGoroutines(), func(id string) bool { return !slices.Contains(before, id) })
	})
}

// log returns a writer to the test's log.
func (l *Lease) log() io.Writer { return (&nodeT{ctx: l.ctx, l: l}).Output() }

// tellOverdue puts the services that are still shutting down into the test's log.
func (l *Lease) tellOverdue(grace time.Duration) {
	for _, s := range l.started() {
		if s.mayReturn() {
			fmt.Fprintf(l.log(), "%s has not returned within %v after its context ended:\n%s", stack.ShortName(s.function.Name), grace, s.trace())
		}
	}
}

// mayReturn reports whether it is worth waiting for the function: it has not returned, is not in select {}, and is not
// accepting connections, as http.Serve does until its listener is closed.
func (s *service) mayReturn() bool {
	g, running := s.state()
	accepting := g.HasState("IO wait") && slices.ContainsFunc(g.Frames, func(f stack.Frame) bool {
		return strings.HasSuffix(f.Function, ").Accept") || strings.HasPrefix(f.Function, "net.(*UDPConn).")
	})
	return running && !accepting && !g.HasState("select (no cases)")
}

// busyGoroutines returns the IDs of the goroutines that are not blocked.
func busyGoroutines() (ids []string) {
	for _, g := range outline() {
		if isBusy(g) {
			ids = append(ids, g.ID)
		}
	}
	return ids
}

// poll waits until done returns true, or until limit has passed on the machine's real clock.
func poll(limit time.Duration, done func() bool) {
	deadline := time.Now().Add(realtime.Local(limit))
	for pause := firstPause; !done() && time.Now().Before(deadline); pause = nextPause(pause) {
		time.Sleep(realtime.Local(pause))
	}
}

const firstPause = 50 * time.Microsecond

func nextPause(d time.Duration) time.Duration { return min(d*3/2, 20*time.Millisecond) }
