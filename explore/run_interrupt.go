package explore

import (
	"context"
	"os"
	"os/signal"
	"sync/atomic"

	"github.com/distkit/dist/internal/search"
)

// interrupted is set by Ctrl-C, which is also meant for the searches that would follow.
var interrupted atomic.Bool

// untilInterrupt returns a context that ends at the first ^C. A second one ends the test binary as usual.
// The runtime handles no signal, and nodes have process groups of their own, so ^C does not reach them.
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
