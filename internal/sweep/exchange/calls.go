package exchange

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/session/protect"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/unattended"
	"github.com/distkit/dist/internal/sys/sleep"
)

// This file acts as the service's client.

// A call is one invocation of a function that the test has supplied.
type call struct {
	member int // the target, if the call is a request
	began  time.Time
	done   chan struct{}

	// These are valid once it is done.
	ended    time.Time
	err      error
	timedOut bool
	misuse   error // the function has panicked, has called t.Skip, or has misused dist
}

func (c *call) isDone() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// start calls f in the background. If f ignores the end of its context, it is abandoned.
func (r *run) start(ctx context.Context, name string, timeout time.Duration, f func(context.Context) error) *call {
	c := &call{began: time.Now(), done: make(chan struct{})}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	var err error
	returned := protect.Go(name, func() {
		unattended.Do(ctx, r.nodePanicked, func(ctx context.Context) { err = f(ctx) })
	})
	go func() {
		defer close(c.done)
		defer cancel()
		for expired, abandoned := ctx.Done(), (<-chan time.Time)(nil); c.ended.IsZero(); {
			select {
			case <-expired:
				expired, abandoned = nil, time.After(grace)
			case <-abandoned:
				c.ended, c.err = time.Now(), fmt.Errorf("%s has not returned: %w", name, ctx.Err())
			case c.misuse = <-returned:
				c.ended, c.err = time.Now(), err
			}
		}
		if r.s.assertions.haveFailed(c.misuse) {
			if errors.Is(c.misuse, protect.ErrExited) {
				c.misuse, c.err = nil, errAssertion
			}
			r.nodePanicked(errAssertion)
		}
		if c.err != nil && misuse.In(fmt.Sprint(c.err)) {
			c.misuse = fmt.Errorf("%s: %w", name, c.err)
		}
		c.timedOut = c.ended.Sub(c.began) >= timeout
	}()
	return c
}

// nodePanicked is an unattended.Reporter. A retry must not hide the panic of a function that dist.Call runs.
func (r *run) nodePanicked(err error) {
	select {
	case r.panics <- err:
	default:
	}
}

// prepare takes the step before the run, if there is one. After a fault it may need several tries, each with a new id.
func (r *run) prepare(ctx context.Context, member int) error {
	s := r.s
	if s.Before == nil {
		return nil
	}
	for end := time.Now().Add(s.Lease + maxRounds*s.limits.waitTimeout); ; r.id = newID() {
		id := r.id
		c := r.start(ctx, "the function given to Before", max(time.Until(end), s.limits.waitTimeout), func(ctx context.Context) error { return s.Before(ctx, member, id) })
		<-c.done
		if c.misuse != nil || c.err == nil {
			sleep.For(ctx, s.limits.linger) // its background work is no part of the run
			return c.misuse
		}
		r.revive(ctx)
		if s.hit == nil || r.failure != nil || time.Now().After(end) || sleep.For(ctx, maxBackoff) != nil {
			r.fail(fmt.Errorf("the function given to Before: %w", c.err))
			r.starved = c.timedOut && s.isStarved()
			return nil
		}
	}
}

// call sends the request to a node.
func (r *run) call(ctx context.Context, member int, timeout time.Duration) *call {
	return r.send(ctx, "request", r.s.Requests[0], member, timeout)
}

// send is like call, for any request. name is that of its function.
func (r *run) send(ctx context.Context, name string, request Request, member int, timeout time.Duration) *call {
	c := r.start(ctx, name, timeout, func(ctx context.Context) error { return request(ctx, member, r.id) })
	c.member = member
	r.calls = append(r.calls, c)
	return c
}

func (r *run) last() *call { return r.calls[len(r.calls)-1] }

// began returns when the earliest call did.
func (r *run) began() time.Time {
	return slices.MinFunc(r.calls, func(a, b *call) int { return a.began.Compare(b.began) }).began
}

// took returns the time from then until all calls had ended.
func (r *run) took() time.Duration {
	return slices.MaxFunc(r.calls, func(a, b *call) int { return a.ended.Compare(b.ended) }).ended.Sub(r.began())
}

func (r *run) succeeded() bool {
	return slices.ContainsFunc(r.calls, func(c *call) bool { return c.isDone() && c.err == nil })
}

// isOver reports whether another call would be pointless.
func (r *run) isOver(ctx context.Context) bool {
	return r.succeeded() || r.failure != nil || ctx.Err() != nil
}

// The pause before a retry. The first has none.
const (
	backoffStep = 10 * time.Millisecond
	maxBackoff  = 100 * time.Millisecond
)

// retry repeats the last call, which has failed. Retries alternate between two nodes, beginning with the one that the
// attempt names. If nothing was broken, they all go to the first node, to check that it has recovered.
func (r *run) retry(ctx context.Context, timeout time.Duration) {
	sleep.For(ctx, min(time.Duration(len(r.calls)-1)*backoffStep, maxBackoff))
	n := r.s.first()
	if r.caught != nil && (r.last().member == n || !r.calls[0].isDone()) && !(r.sameNode && len(r.calls) == 1) {
		n = r.s.second()
	}
	r.call(ctx, n, timeout)
}

// retryUntil retries while a fault lasts. It may leave a call running.
func (r *run) retryUntil(ctx context.Context, end time.Time) {
	for sleep.UntilClosed(ctx, r.last().done, time.Until(end)) && !r.isOver(ctx) && time.Now().Before(end) {
		r.retry(ctx, time.Until(end)+r.s.Lease+r.s.limits.waitTimeout)
	}
}

// retryBeyond retries until the service's lease has expired, then at least once more, and until extra has passed since the
// expiry. It leaves no call running.
func (r *run) retryBeyond(ctx context.Context, extra time.Duration) {
	expiry := time.Now().Add(r.s.Lease)
	end := expiry.Add(extra)
	for {
		for _, c := range r.calls {
			for !sleep.UntilClosed(context.WithoutCancel(ctx), c.done, maxBackoff) {
				r.revive(ctx) // the call may be waiting for a worker that has exited
			}
		}
		r.revive(ctx)
		if r.isOver(ctx) || r.last().began.After(expiry) && time.Now().After(end) {
			return
		}
		r.retry(ctx, max(time.Until(end), r.s.limits.waitTimeout))
	}
}
