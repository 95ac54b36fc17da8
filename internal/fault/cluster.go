package fault

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A Cluster gives an [Injector] access to the cluster that it acts on.
type Cluster struct {
	Test      string // the name of the test that holds the lease
	Nodes     []Node
	Executors map[Layer]Executor
	// Allow returns an error if the cluster accepts no ops now. do describes the op, and begins the error's text.
	Allow func(do string) error
	// Probe returns an error if the cluster lacks something that an op needs. Injector.Check calls it.
	Probe   func(context.Context, Entry) error
	Running func(node int) bool
	// Serves reports whether a node of the test binary has a function that runs again after a restart.
	Serves func(node int) bool
	// Exit returns why a node is down, and AwaitExit waits until it is down. Neither marks the exit as seen by the test.
	Exit      func(node int) Exit
	AwaitExit func(ctx context.Context, node int) error
	// Lost returns the error that explains why a node is down. It does not tell the test either.
	Lost func(ctx context.Context, node int) error
	// LogFile returns the name of a node's log, or "". It may be nil.
	LogFile func(node int) string
	// Inventory returns the files and failpoints of a node, from which ops can select.
	Inventory func(ctx context.Context, node int) Inventory
	Points    func(node int) []string // see Injector.Points
	Proxy     func() (Proxy, error)   // see Injector.Proxy
	// Ready waits until the nodes answer or, if they run a program, until the program is ready.
	Ready  func(ctx context.Context, nodes []int) error
	Seed   func() (uint64, error) // returns the test's seed
	Record func(Event)
}

// A Node is one node of a Cluster.
type Node struct {
	Name    string
	Program string // "" for the test binary
	Place   Place
	Group   string
	After   []string // the groups that its program waits for

	HasPorts   bool
	IsEmbedded bool // it runs in the test's process
}

// An Executor carries out the ops of one layer. The network's executor gets one op at a time. The other executors get one op at a
// time for each node.
type Executor interface {
	// Execute returns when the op has taken effect. Its error begins with c.Do, or is a diagnosis.
	Execute(ctx context.Context, c Change) (Result, error)
	// Close ends the faults that would get in the way of the nodes' cleanups. An error that is
	// ErrIneffective fails the test; any other is logged.
	Close() error
}

// ErrNotSimulated refuses any fault of a test whose embedded nodes run on real Go. The test then runs again in a
// simulation, or is skipped.
var ErrNotSimulated = errors.New("the faults of embedded nodes need a simulation, and this test runs on real Go")

// ErrEmbedded refuses a kind of fault that needs a process of its own.
var ErrEmbedded = errors.New("embedded nodes share the clock and the code of the test: use nodes that are processes for this fault")

// ErrIneffective marks the error of a fault that cannot have done what the test asked for, because nodes bypassed it or because
// it selects nothing.
var ErrIneffective = errors.New("the fault was ineffective")

// Ineffective marks an error as ErrIneffective, and keeps its text.
func Ineffective(err error) error { return marked{err, ErrIneffective} }

// ErrMissed marks the ErrIneffective errors that chance may explain: a fault selected no file, or its trigger never fired. Such
// errors do not fail a trial of explore.Run, which counts the hits instead.
var ErrMissed = errors.New("the fault has missed")

// Missed marks an error as ErrMissed and as ErrIneffective, and keeps its text.
func Missed(err error) error { return marked{Ineffective(err), ErrMissed} }

type marked struct {
	error
	mark error
}

func (e marked) Unwrap() []error { return []error{e.error, e.mark} }

// A Change is a validated op, with the ledger before and after it.
type Change struct {
	Entry
	Do            string // names the op in errors: "kill node-1"
	Before, After Ledger
	Damaged       bool         // the files of the op's node are damaged
	Tracked       func() int64 // the argument of Injector.Track; otherwise nil
}

// Node returns the index of the node of a process or disk op.
func (c Change) Node() int { return c.Targets[0].From }

// Unknown is the number of hits of an op whose hits cannot be counted.
const Unknown = -1

// A Result is an executor's report on an op.
type Result struct {
	Hits    int64        // of an op that has all its hits at once
	Count   func() int64 // for any other op, returns the hits so far
	Witness func() bool  // reports whether there was a hit that Count missed, even after the op has ended; may be nil
	Trigger Trigger      // set if the op waits for a trigger; nil otherwise
	Detail  fmt.Stringer // the op's outcome, for the log; may be nil
	Limits  []string     // how the fault differs from a real one; each is logged once for a cluster
	PID     int          // of the node's process afterwards, for the log; 0 if there is none
	Anyway  bool         // the op took effect despite the error

}

// An Applied is an op that has taken effect.
type Applied struct {
	Op     Op
	Text   string       // "cut node-1 → node-2"
	Hits   int64        // so far, or Unknown; 0 for a repair
	Detail fmt.Stringer // from the op's Result
	Limits []string     // from the op's Result
	Over   time.Time    // when the op ended, in the results of Injector.Applied; zero while it is active
}

// An Event says that an op was applied, has failed, or has ended.
type Event struct {
	Applied
	Began  time.Time
	Err    error
	Ended  bool   // an active op has ended, and its hits are final
	Active Ledger // the active ops after this event; not set with Ended
}

// A Log reports ops and their errors to a test.
type Log struct {
	T    interface{ Helper() }
	Logf func(format string, args ...any)
	Fail func(error) // fails the test; nil: errors are logged, and left to the caller
}

type noTest struct{}

func (noTest) Helper() {}
