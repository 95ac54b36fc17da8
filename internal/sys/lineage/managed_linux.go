package lineage

import (
	"os"

	"github.com/distkit/dist/internal/sys/host"
)

// Managed reports whether dist has started a process or one of its ancestors, as a node or as a command next to a node. A mark or
// ID that the process has merely inherited from an enclosing run does not count.
func Managed(pid int) bool {
	if mark := MarkOn(pid); mark != 0 && mark != MarkOn(0) {
		return true
	}
	id, ok := host.Variable(pid, Env) // the mark may be set a moment after the start
	return ok && id != os.Getenv(Env)
}
