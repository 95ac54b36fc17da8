// Package sleep provides waits that return early when a context is done. They also work in the fake time of testing/synctest.
package sleep

import (
	"context"
	"time"
)

// For waits until d has passed or ctx has ended, and returns ctx.Err().
func For(ctx context.Context, d time.Duration) error {
	UntilClosed(ctx, nil, d)
	return ctx.Err()
}

// UntilClosed reports whether done was closed before limit had passed and before ctx ended. If limit is not
// positive, it returns false at once.
func UntilClosed(ctx context.Context, done <-chan struct{}, limit time.Duration) bool {
	if limit <= 0 {
		return false
	}
	select {
	case <-done:
		return true
	case <-time.After(limit):
	case <-ctx.Done():
	}
	return false
}

// HasEnded reports whether ctx is done or past its deadline. It does not rely on ctx's timer,
// because a connection may time out just before the timer fires.
func HasEnded(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || ok && !time.Now().Before(deadline)
}
