package gotest

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/search"
)

// This file ends work early enough to report it: at Ctrl-C, and before -timeout.

// interrupted is set by Ctrl-C, so that the searches and sweeps of later tests end too.
var interrupted atomic.Bool

// untilInterrupt returns a context that is canceled by the first Ctrl-C, even an earlier one. A second Ctrl-C kills the test
// binary as usual. dist's runtime handles no signals, and nodes run in their own process groups, so Ctrl-C does not reach them.
func untilInterrupt(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	if interrupted.Load() {
		cancel(search.ErrInterrupted)
		return ctx, func() {}
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt)
	go func() {
		defer signal.Stop(signals)
		select {
		case <-signals:
			interrupted.Store(true)
			cancel(search.ErrInterrupted)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

var errNoTime = errors.New("-timeout is about to expire: raise it")

// beforeTimeout returns a context that expires early enough for the caller to report its results before dist starts
// to dump the nodes' stacks because of -timeout.
func beforeTimeout(t testing.TB) (context.Context, context.CancelFunc) {
	return withTimeLeft(t.Context(), t)
}

// withTimeLeft is beforeTimeout for any parent.
func withTimeLeft(ctx context.Context, t testing.TB) (context.Context, context.CancelFunc) {
	deadline, ok := scope.Deadline(t)
	if !ok {
		return context.WithCancel(ctx)
	}
	margin := min(time.Until(deadline)/4, 10*time.Second)
	return context.WithDeadlineCause(ctx, deadline.Add(-margin), errNoTime)
}

// SweepContext returns a context that ends with Ctrl-C, or shortly before -timeout, so that a sweep can report what it has found.
func SweepContext(t testing.TB) (_ context.Context, stop func()) {
	beginSweep()
	ctx, cancel := beforeTimeout(t)
	ctx, release := untilInterrupt(ctx)
	return ctx, func() {
		release()
		cancel()
	}
}
