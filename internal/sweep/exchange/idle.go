package exchange

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/sys/sleep"
)

// This file waits for a moment at which two writes can overlap. That costs no CPU time, unlike more tries on a busy machine.

const (
	// minIdleCPUs is how many CPUs have to be idle, on average, for a pair's passes to count. With fewer, the server's two threads queue
	// for one CPU, and each write may be over before the other begins. That does not show in the traffic, where both are in flight.
	// The sweep and its server themselves keep a little more than one CPU busy, so an idle machine with two has less than one left.
	minIdleCPUs = 0.5
	// minRestingCPUs replaces it while the sweep waits, and so needs none itself.
	minRestingCPUs = 0.9
	idleSample     = 100 * time.Millisecond // ten of the kernel's ticks

	// maxSpare is how long a sweep may spend on those waits, and on the tries that have not counted.
	maxSpare = 5 * time.Second
)

// measureIdle is a variable for the tests, which cannot choose the machine's load.
var measureIdle = load.MeasureIdle

// isBelow ends a measurement, and reports whether fewer than some CPUs are known to have been idle.
func isBelow(idle func() (float64, bool), cpus float64) bool {
	measured, ok := idle()
	return ok && measured < cpus
}

// spareFor returns maxSpare, or 0 if a test passes without an idle CPU, because the user has accepted that.
func spareFor(t testing.TB) time.Duration {
	if account.Accepts(t.Name(), evidenceOfOverlap("")) {
		return 0
	}
	return maxSpare
}

// awaitIdle takes the time of some wasted tries off the sweep's spare time, and reports whether the machine becomes idle within the rest.
func (v *interleaver) awaitIdle(ctx context.Context, wasted time.Duration) bool {
	for v.spare -= min(wasted, maxSpare/2); v.spare > 0; { // one slow burst, as with deadlocks, leaves time for another
		idle := measureIdle()
		if sleep.For(ctx, idleSample) != nil {
			return false
		}
		if v.spare -= idleSample; !isBelow(idle, minRestingCPUs) {
			return true
		}
	}
	return false
}
