//go:build !unix

package proctree

import (
	"context"
	"os/exec"
	"time"
)

// Run runs a command that has no context of its own. It shares the console, so Ctrl-C reaches its descendants by itself, and then the
// command has [Grace] to exit. If ctx ends for another reason, Run kills the command, but cannot reach its descendants.
func Run(ctx context.Context, cmd *exec.Cmd) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() {
		if _, isReceived := signalOf(ctx); isReceived {
			time.Sleep(Grace)
		}
		cmd.Process.Kill() // which does nothing once it has exited
	})()
	return cmd.Wait()
}

// RemoveIfKilled does nothing, since there is no shell for that.
func RemoveIfKilled(string) (dismiss func()) { return func() {} }
