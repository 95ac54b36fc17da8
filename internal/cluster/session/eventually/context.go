package eventually

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/fault/clock/realtime"
)

// Context returns the context for a helper that waits up to limit. Unlike t.Context, it also works during cleanups. It expires
// sooner only if the limit cannot be reached: inside an attempt of Eventually that has less time, or because of -timeout. Its
// cause completes the message "not within ...". In a trial of explore.Run, it is also canceled when the trial is aborted.
func Context(t testing.TB, limit time.Duration) (context.Context, context.CancelFunc) {
	cause := errors.New(limit.String())
	if left, ok := timeLeft(t, scope.Timeout); ok && left <= limit {
		limit = usable(left)
		cause = fmt.Errorf("%v (-timeout leaves less than %v)", limit.Round(time.Millisecond), cause)
	}
	if d, ok := t.Context().Deadline(); ok && realtime.Until(d) < limit && t.Context().Err() != context.Canceled {
		limit = max(realtime.Until(d), 0)
		cause = fmt.Errorf("%v (the remainder of an enclosing timeout)", limit.Round(time.Millisecond))
	}
	return context.WithTimeoutCause(scope.Lasting(t), realtime.Local(limit), cause)
}

// BeforeTimeout returns a channel that fires when a wait that begins now has to give up, so that
// the test's cleanups run and its log is printed before -timeout. Without -timeout it is nil.
func BeforeTimeout(t testing.TB) <-chan time.Time {
	if left, ok := timeLeft(t, scope.Deadline); ok {
		return time.After(usable(left))
	}
	return nil
}

// usable is how much of the time left may be spent waiting.
func usable(left time.Duration) time.Duration { return left - min(left/5, 10*time.Second) }

func timeLeft(t testing.TB, deadline func(testing.TB) (time.Time, bool)) (left time.Duration, ok bool) {
	defer func() { _ = recover() }() // Deadline panics in a synctest bubble, where waiting takes no time
	d, ok := deadline(t)
	return time.Until(d), ok
}
