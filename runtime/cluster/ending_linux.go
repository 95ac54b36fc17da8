package cluster

import (
	"context"

	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/host"
)

// isEnding reports whether a process that exists is about to be gone.
func (n *node) isEnding(_ context.Context, p engine.Node) bool {
	if p.PID() == 0 { // of a container that this machine does not see
		return false
	}
	s, ok := host.Stat(p.PID())
	return !ok || s.Exiting || s.Zombie()
}

// isExiting reports whether a process is certainly past reacting to a signal. A zombie
// is no proof if other threads remain, unless it has failed.
func isExiting(p engine.Node) bool {
	s, ok := host.Stat(p.PID())
	return ok && s.Exiting && (s.Exit != 0 || s.Threads == 1)
}
