//go:build !linux

package runner

import (
	"context"
	"errors"
	"syscall"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/supervisor"
)

// Exiting implements [Runner]. The only sign here is that the process has closed its ports.
func (r *Program) Exiting(ctx context.Context, p *supervisor.Process) bool {
	if len(r.spec().Program.Ready.Exec) > 0 { // a command would take too long
		return false
	}
	err := r.Probe(ctx, p)
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET)
}

// pastSignals returns false, because this platform cannot tell.
func pastSignals(engine.Node) bool { return false }
