package runtime

import (
	"time"

	"github.com/distkit/dist/internal/scope"
)

// Schedule notes what determines a schedule of faults, and what it was.
func Schedule(test string, seed uint64, text string) {
	theSession.Recording(scope.Named(test)).Schedule(test, seed, text)
}

// Operation notes an operation of a client that no single copy of the data could have answered so.
func Operation(test string, client int, began time.Time, took time.Duration, in, out string) {
	theSession.Recording(scope.Named(test)).Operation(test, client, began, took, in, out)
}
