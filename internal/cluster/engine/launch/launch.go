// Package launch passes the options of a node's process from its supervisor to the process engine.
package launch

import (
	"github.com/distkit/dist/internal/fault/clock"
	"github.com/distkit/dist/internal/sys/nettrace"
)

// Options apply to the node's own process, and not to commands that run beside it. The zero value
// starts it like any other.
type Options struct {
	Clock      *clock.Clock     // nil: the machine's
	Trace      *nettrace.Tracer // of its network calls; nil: they are not traced
	Assertions string           // the file for the output of Antithesis' SDK; "": it gets none
	Binary     string           // another build of the test binary to run; "" selects this process's executable
}
