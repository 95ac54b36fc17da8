package clients

import (
	"context"
	"math/rand/v2"
	"reflect"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/excuse"
)

// A Workload is what a Driver runs.
type Workload struct {
	Name, Model string // as its history has them
	Generator   Generator
	Dial        func(*dist.Node) (adapter any, err error)
	// Optional has an interface for each optional method of an adapter, besides State and Close.
	Optional []reflect.Type

	Checker Checker
	// Audit returns why a history has not tested what the adapter offers. It may be nil.
	Audit func(*oplog.Log) error
	// NeedsFinalRead says that the checker cannot decide without one.
	NeedsFinalRead bool
	// Excuse is the one for Conclusion.Excused.
	Excuse *excuse.Excuse
}

// A Checker judges the history of a Workload.
type Checker interface {
	// Check returns the verdict Unknown if ctx ends first.
	Check(context.Context, *oplog.Log) check.Conclusion
	// Explain words a conclusion that is Invalid.
	Explain(*oplog.Log, check.Conclusion) string
}

// A Generator makes the operations of a Workload. The Driver serializes all calls but those of Perform.
type Generator interface {
	// Next returns the steps of a client's next operation, or nil if it should ask again later.
	Next(Turn) []oplog.Step
	// Perform calls the adapter. It may be abandoned, so it leaves steps alone.
	Perform(ctx context.Context, adapter any, steps []oplog.Step) (Result, error)
	// Done is told of the operation that has just been appended to l.
	Done(l *oplog.Log, op *oplog.Op)

	// Finish begins the final read, in which these nodes are expected to answer.
	Finish(nodes []string)
	// Final is Next for the final read.
	Final(Turn) []oplog.Step
	// Progress returns how far the final read is: a count that grows while it gets anywhere.
	Progress() (count int, state Finality)
}

// A Turn is a client's request for an operation.
type Turn struct {
	Want    Intent
	Node    string
	Adapter any
	Rand    *rand.Rand
	Reader  bool // the client never writes
	// ReadOwed says that no node has answered a read since healing, so that liveness is worth any read's price.
	ReadOwed bool
}

// An Intent is the kind of operation that a client asks for.
type Intent int

// The intents.
const (
	Anything Intent = iota
	OnlyRead
	MustRead  // to prove liveness, so it cannot be put off
	MustWrite // likewise
)

// A Result puts an adapter's answer into its operation, and says how the turn goes on. The Driver serializes
// it with the methods of the Generator. It may be nil.
type Result func(*oplog.Op, *oplog.Symbols) Sequel

// A Sequel is what a client does right after an operation has succeeded. The zero Sequel ends the turn.
type Sequel struct {
	// Steps are those of another operation, which Perform does. The contexts of the earlier ones are not
	// canceled yet, since they may have begun a transaction.
	Steps   []oplog.Step
	Perform func(context.Context) (Result, error)
	// Disconnect closes the adapter instead, as the crash of a client would.
	Disconnect bool
}

// A Misuse is an error of Perform that breaks the workload: the adapter or the test is mistaken.
type Misuse string

func (m Misuse) Error() string { return string(m) }

// A Finality is the state of the final read.
type Finality int

// The states, in their order.
const (
	Unfinished Finality = iota
	Overdue             // like Lacking, but what is missing may take until the Liveness
	Lacking             // it is fit to be checked, but what is missing may only be late
	Finished
)

// DefaultLiveness is how long a system gets to serve, at first and after healing.
const DefaultLiveness = 30 * time.Second

// Options are what package workload lets a test choose.
type Options struct {
	Clients   int
	Standbys  bool // there are two more for each node
	Timeout   time.Duration
	Liveness  time.Duration
	EveryNode bool
	NoRestart bool
	Seed      uint64
}

// Patience is how long the final read waits for data that may only be late.
func (o Options) Patience() time.Duration { return min(5*o.Timeout, o.Liveness) }
