package manager

import (
	"time"

	"github.com/distkit/dist/runtime/diagnostics"
)

// InBubble returns a diagnosis if this goroutine is in a bubble of package testing/synctest, where the operation op is
// impossible; otherwise nil.
//
// A bubble crashes the whole test binary when a goroutine outside it uses one of its channels or timers, and a bubble does not
// end before the goroutines that began in it. So code in a bubble must not send requests to nodes, or start a cluster. Package
// synctest has no function that detects a bubble. But a bubble's clock is fake, and only its times have no monotonic reading.
func InBubble(op string) error {
	if now := time.Now(); now != now.Round(0) {
		return nil
	}
	return diagnostics.Diagnose(diagnostics.Failure{Phase: diagnostics.PhaseCall, Code: diagnostics.UseSynctest, Op: op})
}
