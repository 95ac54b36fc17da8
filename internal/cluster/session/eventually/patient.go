package eventually

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sys/load"
)

// MaxRounds is the multiple of its timeout that a wait may take on an overloaded machine.
const MaxRounds = 4

// A Timeout is a wait that has not ended in time.
type Timeout struct {
	finding.Finding
	Within string // completes the words "not within"
}

// Patiently is for a wait whose timeout would be blamed on the system. It calls wait with a [Context] for limit, and calls it
// again if that context expired on an overloaded machine. wait must return false only if its context is done. The result is nil
// once wait returns true.
func Patiently(t testing.TB, limit time.Duration, wait func(context.Context) (done bool)) *Timeout {
	defer scope.Of(t).Waiting(scope.ForCondition)()
	watch := scope.Of(t).Measure(limit)
	defer watch.Stop()
	began, futile := finding.Now(), scope.Of(t).Futile()
	for round := 1; ; round++ {
		start := time.Now()
		ctx, cancel := Context(t, limit)
		stop := context.AfterFunc(futile, cancel)
		done := wait(ctx)
		stop()
		cause, whole := context.Cause(ctx), time.Since(start) >= limit
		if cancel(); done {
			return nil
		}
		timeout := &Timeout{Finding: finding.Finding{Kind: finding.Timeout, Load: watch.Judge(limit), Unanswered: finding.Since(began)}, Within: fmt.Sprint(cause)}
		if timeout.Load == load.Starved && whole && round < MaxRounds {
			continue
		}
		if futile.Err() != nil {
			timeout.Within = time.Since(start).Round(time.Millisecond).String() + " (cut short by a known crash)"
		} else if round > 1 {
			timeout.Within += fmt.Sprintf(" (and %d times that, since the machine was overloaded)", round)
		}
		return timeout
	}
}
