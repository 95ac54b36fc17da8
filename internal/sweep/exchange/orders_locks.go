package exchange

import (
	"context"

	"github.com/distkit/dist/internal/sweep/exchange/order"
	"github.com/distkit/dist/internal/text/plural"
)

// This file verifies that a lock, which is confirmed only where its holder has just taken it, lasts as long later on. The holder
// may give it an expiry, as with SETNX and EXPIRE.

// tryAndVerify is like tryLevel. If it finds that a lock may expire, it tries the level again, and confirms each wait.
func (v *interleaver) tryAndVerify(ctx context.Context, earlier []*order.Trace, chosen selection) ([]*order.Trace, error) {
	before := *v
	traces, err := v.tryLevel(ctx, earlier, chosen)
	if err != nil || v.failures != nil || v.stopped != "" {
		return traces, err
	}
	lasts, err := v.verifyLocks(ctx, traces)
	if err != nil || lasts || v.failures != nil {
		return traces, err
	}
	v.locks = order.Locks{MayExpire: true}
	v.ran, v.prevented, v.timeouts = before.ran, before.prevented, before.timeouts
	v.untried, v.beyond = before.untried, before.beyond
	return v.tryLevel(ctx, earlier, chosen)
}

// verifyLocks reports whether the last wait for each lock in some traces also occurs with a longer timeout. It adds a run that fails
// to the results.
func (v *interleaver) verifyLocks(ctx context.Context, traces []*order.Trace) (lasts bool, _ error) {
	waitTimeout := v.longerThan(v.profile.WaitTimeout(), nil)
	for _, assumed := range v.locks.Assumptions(traces) {
		r := v.newRun()
		if err := v.force(ctx, r, order.Config{Order: assumed.Order, WaitTimeout: waitTimeout}); err != nil {
			return false, err
		}
		switch {
		case r.trace == nil && !r.starved:
			return false, r.unprovoked("after " + plural.Of(v.ran, "order"))
		case r.failure != nil && !r.starved:
			v.count(r)
			return false, nil
		case r.starved, !assumed.HoldsIn(r.trace):
			return false, nil
		}
		v.locks.Confirm(assumed.Wait)
	}
	return true, nil
}
