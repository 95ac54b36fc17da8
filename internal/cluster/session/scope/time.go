package scope

import (
	"context"
	"sync"
	"testing"
	"time"
)

// A clock measures a trial's time, without the pauses.
type clock struct {
	mu       sync.Mutex
	deadline time.Time
	pauses   int
	paused   time.Time // when the pause began, while pauses > 0
}

// Pause stops a trial's clock until resume is called. It is for the runtime's own work, which has its own timeouts: building,
// waiting for capacity, starting and stopping the cluster. It has no effect on -timeout.
func (s *Scope) Pause() (resume func()) {
	c := &s.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pauses++; c.pauses == 1 {
		c.paused = time.Now()
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.pauses--; c.pauses == 0 {
			c.deadline = c.deadline.Add(time.Since(c.paused))
		}
	}
}

// Due returns when a trial's time will be over if it is not paused from now on, and whether it is paused now.
func (s *Scope) Due() (deadline time.Time, paused bool) {
	c := &s.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pauses > 0 {
		return c.deadline.Add(time.Since(c.paused)), true
	}
	return c.deadline, false
}

// Deadline returns t.Deadline(), if t has that method.
func Deadline(t testing.TB) (time.Time, bool) {
	if d, ok := t.(interface{ Deadline() (time.Time, bool) }); ok {
		return d.Deadline()
	}
	return time.Time{}, false
}

// Timeout returns when -timeout would terminate the test binary in the middle of t, which skips its cleanups and loses its log.
// That never happens to a trial, which is aborted earlier.
func Timeout(t testing.TB) (time.Time, bool) {
	if Of(t).trial != nil {
		return time.Time{}, false
	}
	return Deadline(t)
}

// Lasting returns a context that stays valid during the cleanups of t, unlike t.Context. It ends only if t is a trial, and is
// aborted.
func Lasting(t testing.TB) context.Context {
	if trial := Of(t).trial; trial != nil {
		return trial.Aborted
	}
	return context.WithoutCancel(t.Context())
}

// UntilEnd returns a context that ends when t has to stop: margin before -timeout terminates the test binary or, in a trial,
// grace after the trial is aborted.
func UntilEnd(ctx context.Context, t testing.TB, margin, grace time.Duration) (context.Context, context.CancelFunc) {
	if d, ok := Timeout(t); ok {
		return context.WithDeadline(ctx, d.Add(-margin))
	}
	ctx, cancel := context.WithCancel(ctx)
	trial := Of(t).trial
	if trial == nil { // without t.Context, which Ginkgo refuses in a cleanup
		return ctx, cancel
	}
	stop := context.AfterFunc(trial.Aborted, func() { time.AfterFunc(grace, cancel) })
	return ctx, func() { stop(); cancel() }
}
