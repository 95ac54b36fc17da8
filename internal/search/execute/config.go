// Package execute carries out the steps of a plan, each on a goroutine of its own. Every wait in a step has a
// timeout, so all faults end no matter what the system does.
//
// It follows the life cycle of each kind in [fault.Kinds]. It accesses the cluster, the clients and the test only
// through a [Config], so it can run in fake time.
package execute

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/message"
	"github.com/distkit/dist/internal/search/trial"
)

// A Config holds the inputs of an [Executor].
type Config struct {
	Functions
	Targets    []string // the nodes that steps may act on, all of which are running
	Named      []string // the kinds of fault that the test has asked for by name
	Seed       uint64
	FileMisses map[string]int // see trial.Spec
	Points     point.Table    // see trial.Spec
	Replies    bool           // replies to the test's clients may be lost
	Lease      time.Duration  // see faultplan.Space
	Settle     time.Duration  // see faultplan.Space
	Namer      message.Namer  // may be nil
	Virtual    bool           // see faultplan.Space
	Halted     func() bool    // reports whether no more steps may begin; may be nil

	Strict  *fault.Injector // its errors fail the trial
	Lenient *fault.Injector // of the same cluster; its errors are only logged
	Nodes   Nodes
	Clients Clients
	Test    Test
}

// Functions holds the functions that the test has passed to Faults, or that stand for its options.
type Functions struct {
	Started NodeFunc // may be nil
	Actions map[string]NodeFunc
	Roles   []Role
	// Restrict turns a drawn step into one that the test allows. It may be nil.
	Restrict func(faultplan.Step) faultplan.Step
}

// A NodeFunc does something to the named node.
type NodeFunc func(ctx context.Context, node string) error

// A Role is a role, such as the leader, whose holder steps can target.
type Role struct {
	Name string
	Find func(context.Context) (holder string, err error)
}

// Nodes gives access to the processes of a cluster, by node name.
type Nodes interface {
	Running(node string) bool
	PID(node string) int
	// Exit returns the exit of the node's latest process; the zero Exit while that process runs.
	Exit(node string) trial.Exit
	// Unbegun returns the restarts that failed before they could terminate the latest process, for example during a build.
	Unbegun(node string) []trial.Exit
	// Expect marks the exit of the current process as expected, if it happens before done is called.
	Expect(node string) (done func())
	// DownWithin reports whether the node has been down or starting, during the faults, in the last d.
	DownWithin(node string, d time.Duration) bool
	// Crashed reports whether the node is down after an exit that decides the trial, unless the test
	// goes on to expect it.
	Crashed(node string) bool
	// Confirm makes the node's crash final: the test can no longer expect it.
	Confirm(node string)
}

// Clients controls the clients of a trial's workloads and histories.
type Clients interface {
	// Counts returns how many operations have ended so far, and how many of them count as answers.
	Counts() (operations, answers int)
	// AwaitAnswers returns nil once there are n answers in all, or else ctx's error.
	AwaitAnswers(ctx context.Context, n int) error

	// These methods set the clients' pace: see scope.Pace.
	Limit() (end func())
	Hurry() (end func())
	Halt() (end func())
	Doze(after time.Duration) (end func())
	Refill()
}

// A Test receives log lines and failures. Its methods may be called from any goroutine.
type Test interface {
	Logf(format string, args ...any)
	Fail(f finding.Finding, text string)
	// Goexited is told that a function of the test has ended its goroutine, which only Fatal and Skip of the trial may do.
	Goexited(what string)
	// Patiently calls wait with a context that expires after the limit, and again if the machine was overloaded. Unless wait
	// returns true, Patiently returns an error that is marked as a timeout, and whose text reads well after "not within".
	Patiently(limit time.Duration, wait func(context.Context) bool) error
}
