package clients

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sys/load"
)

// This file tells whether an overloaded machine explains why a checker has no verdict.

// Starved is the finding of a check that has no verdict because the machine was overloaded.
var Starved = finding.Finding{Kind: finding.Timeout, Load: load.Starved}

// Overloaded is added to the reason of such a check.
const Overloaded = " (the machine was overloaded)"

// Decide calls a checker with a timeout, and reports whether that has expired on an overloaded machine.
func Decide(t testing.TB, limit time.Duration, checker func(context.Context)) (starved bool) {
	t.Helper()
	ctx, cancel := eventually.Context(t, limit)
	defer cancel()
	return scope.Of(t).Starves(limit, func() bool {
		checker(ctx)
		return ctx.Err() == context.DeadlineExceeded
	})
}

// plenty is the number of answers from which on a history is long enough to be checked.
const plenty = 200

// Stunted reports whether the clients have had only a few answers, and the machine was overloaded since they began.
func (r *Recorder) Stunted() bool { return r.Answers < plenty && r.load() == load.Starved }
