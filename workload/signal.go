package workload

import (
	"context"
	"time"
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
	if d > 0 {
		select {
		case <-time.After(d):
		case <-s:
		case <-ctx.Done():
		}
	}
	return !s.fired() && ctx.Err() == nil
}
