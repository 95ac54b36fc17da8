package fault

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A Cluster is what an [Injector] needs of the cluster that it acts on.
type Cluster struct {
	Test      string // that has the lease
	Nodes     []Node
	Executors map[Layer]Executor
	// Allow returns why the cluster takes no op now. do names the op, and begins the error.
	Allow func(do string) error
	// Probe returns why the cluster lacks something that an op needs, for Check.
	Probe   func(context.Context, Entry) error
	Running func(node int) bool
	// Serves reports whether a node of the test binary has a function that runs again after a restart.
	Serves func(node int) bool
	// Exit returns why a node is down, and AwaitExit waits until it is. Neither tells the test.
	Exit      func(node int) Exit
	AwaitExit func(ctx context.Context, node int) error
	// Inventory returns what a node has that ops can select.
	Inventory func(ctx context.Context, node int) Inventory
	Points    func(node int) []string // see Injector.Points
	Proxy     func() (Proxy, error)   // see Injector.Proxy
	// Ready waits until some nodes answer, or are ready if they run a program.
	Ready  func(ctx context.Context, nodes []int) error
	Seed   func() (uint64, error) // of the test
	Record func(Event)
}

// A Node is one of a Cluster.
type Node struct {
	Name    string
	Program string // "" for the test binary
	Place   Place
	Group   string
	After   []string // the groups that its program waits for
}

// An Executor carries out the ops of one layer. It gets one op of the network at a time, and
// one of each node's process or disk.
type Executor interface {
	// Execute returns when the op has taken effect. Its error begins with c.Do, or is a diagnosis.
	Execute(ctx context.Context, c Change) (Result, error)
	// Close ends the faults that would get in the way of the nodes' cleanups. An error that is
	// ErrIneffective fails the test; any other is logged.
	Close() error
}

// ErrIneffective marks the error of a fault that cannot have done what the test asked for,
// because nodes have bypassed it or because it selects nothing.
var ErrIneffective = errors.New("the fault was ineffective")

// Ineffective marks an error as ErrIneffective, and keeps its text.
func Ineffective(err error) error { return marked{err, ErrIneffective} }

// ErrMissed marks those errors of ErrIneffective that chance may explain: a fault has selected no file, or
// its trigger has never fired. They do not fail a trial of explore.Run, which counts the hits.
var ErrMissed = errors.New("the fault has missed")

// Missed marks an error as ErrMissed and as ErrIneffective, and keeps its text.
func Missed(err error) error { return marked{Ineffective(err), ErrMissed} }

type marked struct {
	error
	mark error
}

func (e marked) Unwrap() []error { return []error{e.error, e.mark} }

// A Change is an op that has been checked.
type Change struct {
	Entry
	Do            string // names the op in errors: "kill node-1"
	Before, After Ledger
	Damaged       bool // the files of its node are
}

// Node returns the index of the node of a process or disk op.
func (c Change) Node() int { return c.Targets[0].From }

// Unknown is the number of hits where nobody can count them.
const Unknown = -1

// A Result is what an executor says of an op.
type Result struct {
	Hits    int64        // of an op that has all its hits at once
	Count   func() int64 // returns the hits so far of any other op
	Witness func() bool  // reports a hit that Count has missed, even after the op; may be nil
	Trigger Trigger      // of an op that waits for one; nil otherwise
	Detail  fmt.Stringer // what came of it, for the log; may be nil
	Limits  []string     // how the fault differs from a real one; each is logged once for a cluster
	PID     int          // of the node's process afterwards, for the log; 0 if there is none
	Anyway  bool         // it has taken effect in spite of the error
}

// An Applied is an op that has taken effect.
type Applied struct {
	Op     Op
	Text   string       // "cut node-1 → node-2"
	Hits   int64        // so far, or Unknown; 0 for a repair
	Detail fmt.Stringer // of its Result
	Limits []string     // of its Result
	Over   time.Time    // when it was over, in the results of Injector.Applied; zero while it lasts
}

// An Event says that an op was applied, has failed, or has ended.
type Event struct {
	Applied
	Began  time.Time
	Err    error
	Ended  bool   // an op that lasted is over, and its hits are final
	Active Ledger // from now on; not set with Ended
}

// A Log is where a test hears of its ops.
type Log struct {
	T    interface{ Helper() }
	Logf func(format string, args ...any)
	Fail func(error) // fails the test; nil: errors are logged, and left to the caller
}

type noTest struct{}

func (noTest) Helper() {}
