//go:build !linux

package cluster

import (
	"context"
	"errors"
	"syscall"

	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/program"
)

// isEnding reports whether a process that exists is about to be gone: its ports may be closed
// already.
func (n *node) isEnding(ctx context.Context, p engine.Node) bool {
	spec := n.run.(*runsProgram).spec()
	if len(spec.Program.Ready.Exec) > 0 { // a command is too much for a look
		return false
	}
	err := program.Healthy(ctx, n.run.(*runsProgram).engine, spec, p)
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET)
}

// isExiting cannot be told here.
func isExiting(engine.Node) bool { return false }
