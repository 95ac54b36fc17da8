package cluster

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/core/calls"
	"github.com/distkit/dist/internal/core/dump"
	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/core/legacy"
	"github.com/distkit/dist/internal/core/placement"
	"github.com/distkit/dist/internal/core/pool"
	"github.com/distkit/dist/internal/core/remote"
	"github.com/distkit/dist/internal/core/supervisor"
	"github.com/distkit/dist/internal/failure/events"
)

// Types that describe a requested cluster.
type (
	Ask        = legacy.Ask
	Group      = lease.Group
	Binary     = lease.Binary
	Debug      = lease.Debug
	As         = lease.As
	Containers = legacy.Containers
)

// Types that describe clusters, nodes and owners.
type (
	Info      = lease.Info
	LeaseInfo = lease.Holder
	NodeInfo  = lease.NodeInfo
	State     = lease.State
	Ended     = lease.Ended
	Options   = remote.Options
	Record    = remote.Record
)

// Types that describe failures.
type (
	Report     = lease.Report
	Problem    = lease.Problem
	Process    = lease.Process
	Incomplete = lease.Incomplete
	LostError  = supervisor.LostError
	Dump       = dump.Dump
	Pending    = dump.Pending
	Stuck      = dump.Stuck
)

// Pods is unused.
type Pods struct{}

// Step is unused; see [WithStep].
type Step struct{}

const (
	// EnvOwner names the registry file of the owner that a run's test binaries lease from.
	EnvOwner = pool.EnvOwner
	// EngineOfImages is the name of the engine that starts containers.
	EngineOfImages = placement.ImageEngine
	// EmitMost is how many values of one type a node can emit before the test has to read one.
	EmitMost = calls.MaxEmitted
	// QuitTime is how long a node that does not respond may take to print its stacks.
	QuitTime = dump.QuitTime
)

var (
	// ErrOver is the error of an operation on a lease that has ended.
	ErrOver = lease.ErrOver
	// ErrNoDisks is the error of a disk operation on a cluster that did not request disks.
	ErrNoDisks = lease.ErrNoDisks
	// ErrNoBarriers is the error of a barrier among nodes that run a program.
	ErrNoBarriers = lease.ErrNoBarriers
)

// WithStep returns a context whose calls form one step: once one call has returned, the other calls do not wait for its node at a
// barrier.
func WithStep(ctx context.Context) context.Context { return calls.WithStep(ctx) }

// Done completes the event of an operation that began earlier, and has just returned err.
func Done(r *events.Recorder, e events.Event, began time.Time, err error) events.Event {
	return lease.Done(r, e, began, err)
}

// DumpOf returns the dump of a node that runs a program.
func DumpOf(n NodeInfo, s State) Dump { return lease.DumpOf(n, s) }

// Waits returns the calls into dist in which a test process is blocked, given its stacks: "dist.(*Node).Wait at
// crash_test.go:28".
func Waits(stacks string) []string { return dump.Waits(stacks) }

// IsCalled reports whether a function is on any of the stacks of a process.
func IsCalled(stacks, function string) bool { return dump.IsCalled(stacks, function) }
