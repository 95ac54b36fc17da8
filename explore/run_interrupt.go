package explore

import (
	"context"
	"os"
	"os/signal"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist/internal/search"
)

// interrupted is set by Ctrl-C, so that the searches of later tests are skipped too.
var interrupted atomic.Bool

// untilInterrupt returns a context that is canceled by the first Ctrl-C. A second Ctrl-C kills the test binary as
// usual. dist's runtime handles no signals, and nodes run in their own process groups, so Ctrl-C does not reach
// them.
func untilInterrupt(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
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

// sweepContext returns a context that ends with Ctrl-C, or shortly before -timeout, so that a sweep can report what it has found.
// After Ctrl-C, later sweeps end at once.
func sweepContext(t testing.TB) (_ context.Context, stop func()) {
	if guest != nil {
		guest.BeginSweep()
	}
	if interrupted.Load() {
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(search.ErrInterrupted)
		return ctx, func() {}
	}
	ctx, cancel := beforeTimeout(t)
	ctx, release := untilInterrupt(ctx)
	return ctx, func() {
		release()
		cancel()
	}
}
