package runner

import (
	"context"

	"github.com/distkit/dist/internal/core/supervisor"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/host"
)

// Exiting implements [Runner].
func (r *Program) Exiting(_ context.Context, p *supervisor.Process) bool {
	if p.Node.PID() == 0 { // a container that this machine does not see
		return false
	}
	s, ok := host.Stat(p.Node.PID())
	return !ok || s.Exiting || s.Zombie()
}

// pastSignals reports whether a process is certainly too far into its exit to react to a signal. A
// zombie is no proof if other threads remain, unless it has failed.
func pastSignals(p engine.Node) bool {
	s, ok := host.Stat(p.PID())
	return ok && s.Exiting && (s.Exit != 0 || s.Threads == 1)
}
