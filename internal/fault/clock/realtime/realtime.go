// Package realtime keeps dist's own deadlines in real time inside a node whose clock runs fast or
// slow. In any other process it behaves like packages time and context.
package realtime

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/distkit/dist/internal/fault/clock/vdso"
)

// Local returns how long a real duration is by this process's clock, at its present rate.
func Local(d time.Duration) time.Duration {
	rate, _ := vdso.OwnRate()
	return scale(d, rate)
}

// Until returns the real time until a deadline of this process, at the present rate.
func Until(deadline time.Time) time.Duration {
	rate, _ := vdso.OwnRate()
	return scale(time.Until(deadline), 1/rate)
}

func scale(d time.Duration, by float64) time.Duration {
	if by == 1 {
		return d
	}
	const most = math.MaxInt64 / 2
	return time.Duration(max(-most, min(float64(d)*by, most)))
}

// WithTimeout is like [context.WithTimeout], for a real duration, and a parent without a deadline. It never expires early, even
// if the rate changes meanwhile; Deadline moves then. It expires late only if the clock slows down after the call. The parent's
// cancellation propagates asynchronously.
func WithTimeout(parent context.Context, d time.Duration) (context.Context, context.CancelCauseFunc) {
	e := &expiry{Context: parent, end: vdso.Machine(vdso.Monotonic) + int64(d), done: make(chan struct{})}
	e.rate, _ = vdso.OwnRate()
	d = scale(d, e.rate)
	e.deadline = time.Now().Add(d)
	// Callers get a context of the standard library, which cancels its children without goroutines.
	ctx, cancel := context.WithCancelCause(e)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.timer = time.AfterFunc(d, e.check)
	unlink := context.AfterFunc(parent, func() { e.expire(parent.Err()) })
	return ctx, func(cause error) {
		unlink()
		cancel(cause)
		e.expire(context.Canceled)
	}
}

// An expiry is a context with one child.
type expiry struct {
	context.Context
	end  int64 // by the machine's monotonic clock
	done chan struct{}

	mu       sync.Mutex
	rate     float64 // the rate for which deadline is valid
	deadline time.Time
	timer    *time.Timer
	err      error
	child    func()
}

func (e *expiry) left() time.Duration { return time.Duration(e.end - vdso.Machine(vdso.Monotonic)) }

// check runs when the time is up by this process's clock.
func (e *expiry) check() {
	rate, patched := vdso.OwnRate()
	left := e.left()
	if !patched || left <= 0 {
		e.expire(context.DeadlineExceeded)
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.err == nil {
		e.rate, e.deadline = rate, time.Now().Add(scale(left, rate))
		e.timer.Reset(scale(left, rate))
	}
}

func (e *expiry) expire(err error) {
	e.mu.Lock()
	if e.err != nil {
		e.mu.Unlock()
		return
	}
	e.err = err
	e.timer.Stop()
	close(e.done)
	e.mu.Unlock()
	e.child()
}

func (e *expiry) Deadline() (time.Time, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if rate, _ := vdso.OwnRate(); rate != e.rate {
		e.rate, e.deadline = rate, time.Now().Add(scale(e.left(), rate))
	}
	return e.deadline, true
}

func (e *expiry) Done() <-chan struct{} { return e.done }

func (e *expiry) Err() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.err
}

// AfterFunc is how package context registers the child. Canceling the child twice does no harm.
func (e *expiry) AfterFunc(f func()) (stop func() bool) {
	e.child = f
	return func() bool { return false }
}
