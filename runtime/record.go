package runtime

import (
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
)

// Schedule records the seed and the description of a schedule of faults.
func Schedule(test string, seed uint64, text string) {
	theSession.Recording(scope.Named(test)).Schedule(test, seed, text)
}

// Operation records a client operation at which the history is not linearizable.
func Operation(test string, client int, began time.Time, took time.Duration, in, out string) {
	theSession.Recording(scope.Named(test)).Operation(test, client, began, took, in, out)
}
