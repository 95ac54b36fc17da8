package cluster

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/disk/volume"
	"github.com/distkit/dist/internal/engine/program"
	"github.com/distkit/dist/internal/fault/clock"
	"github.com/distkit/dist/internal/network"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An Owner leases clusters.
type Owner interface {
	// Lease waits for its turn and until the cluster is ready. Its error is a
	// *diagnostics.Diagnosis or an *engine.Error, unless ctx ended.
	Lease(ctx context.Context, a Ask) (Lease, error)
}

// A Lease is one client's use of a cluster. It is safe for concurrent use, and after Release its methods fail. Nodes are numbered
// across all groups.
//
// An operation that needs a process which has exited returns a *LostError. Release does not report that exit again.
type Lease interface {
	// Info returns the cluster as it was when the lease began.
	Info() Info
	// State returns what a node is doing now.
	State(ctx context.Context, node int) (State, error)
	// Wait returns how a node's current process has exited, as soon as it has.
	Wait(ctx context.Context, node int) (diagnostics.Exit, error)
	// Act does something to a node, and returns when that is done.
	Act(ctx context.Context, node int, a Action) (State, error)
	// RestartAs makes a node run another program until the lease ends. It also returns the files
	// that the program is built from.
	RestartAs(ctx context.Context, node int, as As) (State, []string, error)
	// Failpoint makes a failpoint of a node's program do what the terms say, until the process or
	// the lease ends. "off" ends it earlier.
	Failpoint(ctx context.Context, node int, name, terms string) error
	// Health probes the nodes once, or all nodes if nodes is nil, and returns an error or nil for each.
	Health(ctx context.Context, nodes []int) ([]error, error)
	// Release ends the lease, and reports what happened to the nodes. It calls look, if not nil, once nothing more can happen to
	// the nodes, and before others can lease them. Without keep, a cluster of this process is stopped, and any crashes during
	// that stop follow the problems that look saw. A second Release does nothing.
	Release(ctx context.Context, keep bool, look func(Report)) (Report, error)
}

// An Action is something that is done to a node.
type Action string

// Actions.
const (
	Kill        Action = "kill"            // SIGKILL to all of its processes
	Stop        Action = "stop"            // a graceful shutdown; it is killed if ctx ends first
	Restart     Action = "restart"         // Stop, and a start with the same name, addresses and data
	Pause       Action = "pause"           // SIGSTOP to all of its processes
	Resume      Action = "resume"          // SIGCONT
	Replace     Action = "replace"         // Kill, and a start with the data of a new node
	Quiesce     Action = "damage"          // fails unless the node is down, and waits for its last writes
	MarkDamaged Action = "mark as damaged" // excuses later exits, until Replace; the cluster is not reused
)

// UntilHealthy probes the nodes of a lease, or all nodes if nodes is nil, until every one is healthy or ctx ends. It returns an
// error or nil for each node. It keeps waiting for a program that the test has terminated.
func UntilHealthy(ctx context.Context, l Lease, nodes []int) []error {
	return lease.UntilHealthy(ctx, l.Info(), nodes, l.Health)
}

// leased is the Lease of a Client or an Attached, and a part of a Hold.
type leased struct{ core *lease.Lease }

// Info implements Lease.
func (l leased) Info() Info { return l.core.Info }

// State implements Lease. On a Hold, it can be called inside synctest.Test.
func (l leased) State(ctx context.Context, node int) (State, error) {
	return l.core.Act(ctx, node, lease.Look)
}

// Wait implements Lease.
func (l leased) Wait(ctx context.Context, node int) (diagnostics.Exit, error) {
	r, err := l.core.Do(ctx, lease.Op{Kind: lease.Wait, Node: node})
	return r.Exit.Status, err
}

// Act implements Lease.
func (l leased) Act(ctx context.Context, node int, a Action) (State, error) {
	if !slices.Contains([]Action{Kill, Stop, Restart, Pause, Resume, Replace, Quiesce, MarkDamaged}, a) {
		s, _ := l.State(ctx, node)
		return s, fmt.Errorf("unknown action %q", a)
	}
	return l.core.Act(ctx, node, lease.Kind(a))
}

// RestartAs implements Lease.
func (l leased) RestartAs(ctx context.Context, node int, as As) (State, []string, error) {
	r, err := l.core.Do(ctx, lease.Op{Kind: lease.RestartAs, Node: node, As: as})
	return r.State, r.Inputs, err
}

// Failpoint implements Lease.
func (l leased) Failpoint(ctx context.Context, node int, name, terms string) error {
	_, err := l.core.Do(ctx, lease.Op{Kind: lease.SetFailpoint, Node: node, Name: name, Terms: terms})
	return err
}

// Health implements Lease.
func (l leased) Health(ctx context.Context, nodes []int) ([]error, error) {
	return l.core.Health(ctx, nodes)
}

// Release implements Lease.
func (l leased) Release(ctx context.Context, keep bool, look func(Report)) (Report, error) {
	return l.core.Release(ctx, keep, look)
}

// FailpointHits returns how often a node's process has evaluated the terms that a failpoint has now; -1 if that is not known. If
// the failpoint has terminated the process, the count is a lower bound.
func (l leased) FailpointHits(ctx context.Context, node int, name string) int64 {
	return l.core.Hits(ctx, lease.Op{Kind: lease.FailpointHits, Node: node, Name: name})
}

// Clock serves dist's clock faults, and returns the status of the node's clock afterwards.
func (l leased) Clock(ctx context.Context, request clock.Request) (clock.Status, error) {
	r, err := l.core.Do(ctx, lease.Op{Kind: lease.Clock, Node: request.Node, Clock: request})
	return r.Clock, err
}

// Exec runs a command where a node runs; see program.Exec. The end of the lease kills it.
func (l leased) Exec(ctx context.Context, node int, argv []string) (program.Output, error) {
	r, err := l.core.Do(ctx, lease.Op{Kind: lease.Exec, Node: node, Argv: argv})
	return r.Output, err
}

// ReadFile returns the contents of a node's file; see engine.FileEngine.
func (l leased) ReadFile(ctx context.Context, node int, name string) ([]byte, error) {
	r, err := l.core.Do(ctx, lease.Op{Kind: lease.ReadFile, Node: node, Name: name})
	return r.Data, err
}

// WriteFile creates or replaces a node's file; see engine.FileEngine.
func (l leased) WriteFile(ctx context.Context, node int, name string, data []byte, perm fs.FileMode) error {
	_, err := l.core.Do(ctx, lease.Op{Kind: lease.WriteFile, Node: node, Name: name, Data: data, Perm: perm})
	return err
}

// A Hold is the Lease of a Keeper. It also has the cluster's network and disks, and the functions and
// barriers of nodes that run the test binary.
type Hold struct{ leased }

// Abandon gives up a cluster whose Release does not return, so that no request waits for the cluster or for its capacity.
func (l *Hold) Abandon() { l.core.Abandon() }

// Faults returns the network that injects faults, or an error that says why the cluster cannot have network faults. Both results
// are nil if the request did not ask for network faults.
func (l *Hold) Faults() (network.Faults, error) { return l.core.Network, l.core.NoNetwork }

// FailpointNames returns the failpoints of a node's program; nil if it has none, or cannot be asked now.
func (l *Hold) FailpointNames(ctx context.Context, node int) []string {
	r, _ := l.core.Do(ctx, lease.Op{Kind: lease.FailpointNames, Node: node})
	return r.Names
}

// PowerOff terminates a node as a power failure does, and returns the unsynced writes that were lost. Where a disk has several
// possible outcomes, the seed chooses one.
func (l *Hold) PowerOff(ctx context.Context, node int, seed uint64) (volume.Lost, error) {
	r, err := l.core.Do(ctx, lease.Op{Kind: lease.PowerOff, Node: node, Seed: seed})
	return r.Lost, err
}

// CheckDisk returns an error if the disk of a node cannot have faults.
func (l *Hold) CheckDisk(node int) error {
	_, err := l.core.Act(context.Background(), node, lease.CheckDisk)
	return err
}

// SetDiskFaults replaces the faults of a node's disk.
func (l *Hold) SetDiskFaults(node int, faults []volume.Fault) error {
	_, err := l.core.Do(context.Background(), lease.Op{Kind: lease.SetDiskFaults, Node: node, DiskFaults: faults})
	return err
}

// DiskHits returns how many file operations the disk fault with an ID has failed or delayed; -1 if
// that is not known.
func (l *Hold) DiskHits(node, id int) int64 {
	return l.core.Hits(context.Background(), lease.Op{Kind: lease.DiskHits, Node: node, Fault: id})
}

// DiskMatch reports whether a pattern selects a file that a node's disk has or has had. If not, it
// returns some of the names that it has had.
func (l *Hold) DiskMatch(node int, pattern string) (ok bool, names []string, err error) {
	r, err := l.core.Do(context.Background(), lease.Op{Kind: lease.DiskMatch, Node: node, Name: pattern})
	return r.Found, r.Names, err
}

// DiskCrash returns the crash that the trigger with an ID has caused, after waiting for the rollback.
func (l *Hold) DiskCrash(node, id int) (crash volume.Crash, fired bool) {
	r, _ := l.core.Do(context.Background(), lease.Op{Kind: lease.DiskCrash, Node: node, Fault: id})
	return r.Crash, r.Found
}

// Debug returns when a node of the test binary has continued under a debugger, or with ctx's error.
func (l *Hold) Debug(ctx context.Context, node int) error {
	_, err := l.core.Act(ctx, node, lease.AwaitDebugger)
	return err
}

// Call sends a request to a node of the test binary. op names it in errors. Besides the errors of
// wire.Conn.Call, it returns a *LostError if the node exits first.
func (l *Hold) Call(ctx context.Context, node int, op, method string, body []byte) ([]byte, error) {
	return l.core.Calls.Call(ctx, node, op, method, body)
}

// Next returns the next value of a type that a node has emitted. ok is false if there is none, and
// ctx, the lease or the node's current process has ended.
func (l *Hold) Next(ctx context.Context, node int, kind string) (body []byte, ok bool) {
	return l.core.Calls.Next(ctx, node, kind)
}

// Dump reports what a node is doing. If a node of the test binary has not answered when ctx ends, and quit is positive, the node
// gets SIGQUIT, and then has the duration quit to print its stacks and exit.
func (l *Hold) Dump(ctx context.Context, node int, quit time.Duration) Dump {
	return l.core.Dump(ctx, node, quit)
}

// RecordPending records an event for each call that has not returned.
func (l *Hold) RecordPending() { l.core.Calls.RecordPending() }

// Barrier makes the test wait at a barrier of a group.
func (l *Hold) Barrier(ctx context.Context, group, name string) error {
	return l.core.Calls.Barrier(ctx, group, name)
}

// Join makes the nodes of a group wait for the test at these barriers.
func (l *Hold) Join(group string, names ...string) error { return l.core.Calls.Join(group, names...) }

// Leave excludes these nodes from barriers, which no longer wait for them.
func (l *Hold) Leave(places ...int) { l.core.Calls.Leave(places...) }

// HasLeft reports whether Leave was called for a node.
func (l *Hold) HasLeft(place int) bool { return l.core.Calls.HasLeft(place) }
