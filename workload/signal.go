package workload

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/sys/sleep"
)

// A signal tells the sessions of a generator that something has happened, by being closed.
type signal chan struct{}

func (s signal) fired() bool {
	select {
	case <-s:
		return true
	default:
		return false
	}
}

// sleep reports whether a duration has passed before the signal fired or ctx ended.
func (s signal) sleep(ctx context.Context, d time.Duration) bool {
	sleep.UntilClosed(ctx, s, d)
	return !s.fired() && ctx.Err() == nil
}
