package lease

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/distkit/dist/internal/cluster/dump"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/failure/misuse"
)

// Calls reaches the code on nodes of the test binary. It takes no lock of a supervisor, so a call
// costs microseconds. Nodes are numbered over all groups.
type Calls interface {
	// Call sends a request to a node. op names it in errors: "call startReplica on node-2". Besides
	// the errors of wire.Conn.Call, it returns a *supervisor.LostError if the node exits first.
	// A request of nodeproto.MethodServe returns when the function listens, and is repeated after restarts.
	Call(ctx context.Context, node int, op, method string, body []byte) ([]byte, error)
	// Serves reports whether a node has functions that run again after a restart.
	Serves(node int) bool
	// Next returns the next value of a type that a node has emitted. ok is false if there is none,
	// and ctx, the lease or the node's current process has ended.
	Next(ctx context.Context, node int, kind string) (body []byte, ok bool)
	// Dump asks a node for its stacks. If it has not answered when ctx ends, and quit is positive,
	// it gets SIGQUIT and that long to print them and exit.
	Dump(ctx context.Context, node int, quit time.Duration) dump.Dump
	// RecordPending records an event for each call that has not returned.
	RecordPending()

	// Barrier makes the test wait at a barrier of a group.
	Barrier(ctx context.Context, group, name string) error
	// Join makes the nodes of a group wait for the test at these barriers.
	Join(group string, names ...string) error
	// Leave removes nodes from the barriers, which then no longer wait for them.
	Leave(nodes ...int)
	// HasLeft reports whether Leave was called for a node.
	HasLeft(node int) bool

	// Waits returns the calls and the barrier waits in progress.
	Waits() Waits
	// OnWait sets a function that is called whenever somebody has arrived at a barrier. It must not block.
	OnWait(f func())
	// FailBarriers ends each wait at a barrier with an error that says who is missing.
	FailBarriers()
}

// NoCalls is the Calls of a cluster whose nodes all run programs.
type NoCalls []NodeInfo

// NoFunctions returns the error of a call to a node that runs a program.
func NoFunctions(node, program string) error {
	return fmt.Errorf("%s runs program %s: functions run on nodes of the test binary only", node, program)
}

// Call fails.
func (c NoCalls) Call(_ context.Context, node int, _, _ string, _ []byte) ([]byte, error) {
	return nil, NoFunctions(c[node].Name, c[node].Program)
}

// Serves returns false.
func (NoCalls) Serves(int) bool { return false }

// Next finds no value.
func (NoCalls) Next(context.Context, int, string) ([]byte, bool) { return nil, false }

// Dump describes the node as it was when the lease began.
func (c NoCalls) Dump(_ context.Context, node int, _ time.Duration) dump.Dump {
	return c[node].Dump(c[node].State)
}

// RecordPending does nothing.
func (NoCalls) RecordPending() {}

// Barrier returns ErrNoBarriers.
func (NoCalls) Barrier(_ context.Context, _, name string) error {
	return misuse.Errorf("wait at barrier %q: %w", name, ErrNoBarriers)
}

// Join returns ErrNoBarriers.
func (NoCalls) Join(_ string, names ...string) error {
	return misuse.Errorf("join barriers %q: %w", names, ErrNoBarriers)
}

// Leave does nothing.
func (NoCalls) Leave(...int) {}

// HasLeft returns false.
func (NoCalls) HasLeft(int) bool { return false }

// Waits finds none.
func (NoCalls) Waits() Waits { return Waits{} }

// OnWait does nothing.
func (NoCalls) OnWait(func()) {}

// FailBarriers does nothing.
func (NoCalls) FailBarriers() {}

// Dump returns the dump of a node that runs a program: its state, and the end of its log.
func (n NodeInfo) Dump(s State) dump.Dump {
	program := cmp.Or(s.As, n.Program)
	d := dump.Dump{Node: n.Name, PID: s.PID, Log: engine.Tail(n.Log, dump.LogLines), Silent: "has exited; it ran " + program}
	if s.Up {
		d.Silent = "runs " + program + " (" + filepath.Base(n.Log) + ")"
	}
	return d
}
