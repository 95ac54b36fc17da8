// Package runner runs the two kinds of node: a [Program], and the test [Binary]. Everything that
// differs between them is here, so that no other package has to check a node's kind.
package runner

import (
	"context"

	"github.com/distkit/dist/internal/antithesis"
	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/core/placement"
	"github.com/distkit/dist/internal/core/supervisor"
	"github.com/distkit/dist/internal/preempt"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/program"
	"github.com/distkit/dist/runtime/volume"
)

// A Runner is a supervisor's Runner, with what a lease and a cluster need besides. A method that
// takes a Control runs as a command of the node's supervisor.
type Runner interface {
	supervisor.Runner

	// Workspace returns where commands and file operations run in the node's place.
	Workspace(ctx context.Context, s *supervisor.Supervisor) (engine.Engine, program.Spec, error)
	// Wipe gives a node that is down the directory of a new one.
	Wipe(ctx context.Context, c *supervisor.Control) error
	// Successor builds another program for the node, and returns the files that it is built from.
	// start starts it on the node, which must be down, and it stays until the lease ends.
	Successor(ctx context.Context, as lease.As) (start func(context.Context, *supervisor.Control) error, inputs []string, err error)
	// Failpoints returns those of the node, or why it cannot have any.
	Failpoints() (*Failpoints, error)
	// Board returns what preempts the node's goroutines, or why nothing can.
	Board() (*preempt.Board, error)
	// AwaitDebugger returns when the node has continued under a debugger.
	AwaitDebugger(ctx context.Context, c *supervisor.Control) error

	// Assertions returns what the node's processes have asserted since the last call. The error says why
	// that may not be all.
	Assertions(ctx context.Context) ([]antithesis.Assertion, error)

	// EndLease ends what a lease has begun on the node. With keep, a process may serve another one.
	EndLease(ctx context.Context, s *supervisor.Supervisor, keep bool) lease.Report
	// Abort ends the node after its cluster has failed to start.
	Abort(ctx context.Context, c *supervisor.Control)
	// Remove deletes the node's files, after its supervisor has been closed. log is its log file.
	Remove(log string)
}

// A Node is what all runners know of their node.
type Node struct {
	Name    string
	Dir     string
	Site    placement.Site
	Disk    *volume.Volume // nil if it has none of its own
	Group   lease.Group
	Request *lease.Request // that the cluster was started for
	Host    *placement.Host
}
