package workload

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/sys/sleep"
)

// A signal is a channel that is closed to notify a generator's sessions of an event.
type signal chan struct{}

func (s signal) fired() bool {
	select {
	case <-s:
		return true
	default:
		return false
	}
}

// sleep waits for d. It returns false if the signal fired or ctx was done first.
func (s signal) sleep(ctx context.Context, d time.Duration) bool {
	sleep.UntilClosed(ctx, s, d)
	return !s.fired() && ctx.Err() == nil
}
