package simulation

import (
	"strings"
	"sync"
	"sync/atomic"
)

// This file moves a test with embedded nodes into a simulation, when it comes to a fault on real Go that distgen has not seen.

// Stop is the value of the panic that ends the test's function then. Its stand-in recovers from it.
type Stop struct{}

// onReal has an *atomic.Bool for each top-level test that is being watched. It says that a fault has come.
var onReal sync.Map

// WatchForFaults is called before the function of a test. The watch lasts until forget is called, after its cleanups.
func WatchForFaults(top string) (forget func()) {
	onReal.Store(top, new(atomic.Bool))
	return func() { onReal.Delete(top) }
}

// RunAgain asks for the simulation of a top-level test, and reports whether its stand-in is going to see to that.
func RunAgain(top string) bool {
	hasFault, ok := onReal.Load(top)
	if ok {
		hasFault.(*atomic.Bool).Store(true)
	}
	return ok
}

// IsAbandoned reports whether RunAgain has been called for a test or its top-level test. What it has done on real Go does not count.
func IsAbandoned(test string) bool {
	top, _, _ := strings.Cut(test, "/")
	hasFault, ok := onReal.Load(top)
	return ok && hasFault.(*atomic.Bool).Load()
}
