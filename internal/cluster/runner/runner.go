// Package runner runs the two kinds of node: a [Program], and the test [Binary]. Everything that
// differs between them is here, so that no other package has to check a node's kind.
package runner

import (
	"context"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/cluster/supervisor"
)

// A Runner extends supervisor.Runner with the methods that a lease and a cluster need. A method that takes a Control runs as a
// command of the node's supervisor.
type Runner interface {
	supervisor.Runner

	// Workspace returns the engine and the spec with which commands and file operations run in the node's environment.
	Workspace(ctx context.Context, s *supervisor.Supervisor) (engine.Engine, program.Spec, error)
	// Configure adds arguments and variables to all later starts of the lease, in place of those of an earlier call. The node is down.
	Configure(args, env []string) error
	// Wipe resets the directory of a node that is down to the state of a new node's directory.
	Wipe(ctx context.Context, c *supervisor.Control) error
	// Successor builds another program for the node, and returns the files that the program is built from. start starts the
	// program on the node, which must be down. The node keeps the program until the lease ends.
	Successor(ctx context.Context, as lease.As) (start func(context.Context, *supervisor.Control) error, inputs []string, err error)
	// Do executes an operation of a clock, a failpoint, a preemption or a debugger.
	Do(ctx context.Context, s *supervisor.Supervisor, op lease.Op, r *lease.Reply) error
	// Taint says why the node's process cannot serve another test; "" if it can, as far as the runner knows.
	Taint() string
	// Assertions returns what the node's processes have asserted since the last call. An error means that the result may be
	// incomplete.
	Assertions(ctx context.Context) ([]antithesis.Assertion, error)

	// EndLease cleans up after a lease on the node.
	EndLease(ctx context.Context, s *supervisor.Supervisor) lease.Report
	// EndTurn is EndLease for a shared node, which goes on serving.
	EndTurn(ctx context.Context, s *supervisor.Supervisor) lease.Report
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
	Late    bool           // it waits until the test starts it
	Request *lease.Request // the request that the cluster was started for
	Host    *placement.Host
}
