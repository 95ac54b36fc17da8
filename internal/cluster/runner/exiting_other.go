//go:build !linux

package runner

import (
	"context"
	"errors"
	"syscall"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/program"
)

// seemsToExit reports whether a process is about to exit. The only sign here is that the process has closed its ports.
func (r *Program) seemsToExit(ctx context.Context, p engine.Node) bool {
	if len(r.spec().Program.Ready.Exec) > 0 { // a command would take too long
		return false
	}
	err := program.Healthy(ctx, r.node.Site.Engine, r.spec(), p)
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET)
}

// pastSignals returns false, because this platform cannot tell.
func pastSignals(engine.Node) bool { return false }
