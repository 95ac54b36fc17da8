package clients

import (
	"context"
	"math/rand/v2"
	"reflect"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
)

// A Workload is what a Driver runs.
type Workload struct {
	Name, Model string // as written in its history
	Generator   Generator
	Dial        func(*dist.Node) (adapter any, err error)
	// Optional has an interface for each optional method of an adapter, besides State and Close.
	Optional []reflect.Type
	// NoReaders is true if the workload has no read-only requests, so every client may write.
	NoReaders bool
	// Background returns the sessions that run on a node beside the clients. It may be nil.
	Background func(node string) []Sequel
	// TTL is how long the system may hold a resource for a client that is gone. The final read waits that much longer.
	TTL time.Duration

	Checker Checker
	// EvidenceItems returns the items that only the Generator knows of, once the clients have stopped. isFair reports whether only
	// the request itself can explain the failure of an operation. EvidenceItems may be nil.
	EvidenceItems func(l *oplog.Log, isFair func(*oplog.Op) bool) evidence.List
	// Pursue is called when the healed cluster serves again. From then on the Generator favors the requests that have never
	// succeeded, until done returns true. Both are serialized with the methods of the Generator. Pursue may be nil.
	Pursue func(*oplog.Log) (done func() bool)
	// NeedsFinalRead is true if the checker cannot decide without a final read.
	NeedsFinalRead bool
	// Excuse is the excuse under which Conclusion.Excused is counted.
	Excuse *excuse.Excuse
}

// A Checker judges the history of a Workload.
type Checker interface {
	// Check returns the verdict Unknown if ctx ends first.
	Check(context.Context, *oplog.Log) check.Conclusion
	// Explain describes a conclusion that is Invalid.
	Explain(*oplog.Log, check.Conclusion) string
	// Recheck returns instructions for inspecting the history that is saved in file.
	Recheck(l *oplog.Log, file string) string
}

// A Generator produces the operations of a Workload. The Driver serializes the calls of all methods except Perform.
type Generator interface {
	// Next returns the steps of a client's next operation, or nil if it should ask again later.
	Next(Turn) []oplog.Step
	// Perform calls the adapter. The call may be abandoned, so it must not modify steps.
	Perform(ctx context.Context, adapter any, steps []oplog.Step) (Result, error)
	// Done is called with the operation that has just been appended to l.
	Done(l *oplog.Log, op *oplog.Op)

	// Finish begins the final read.
	Finish(Recovery)
	// Final is Next for the final read.
	Final(Turn) []oplog.Step
	// Progress returns the state of the final read, and a count that grows as long as the read makes progress.
	Progress() (count int, state Finality)
}

// A Recovery is the state of the cluster before the final read.
type Recovery struct {
	Serving []string // the nodes that have answered a read since healing
	Sound   []string // the nodes that run on intact files, and have answered at any time
	Skewed  bool     // some node's clock has been changed

	History *oplog.Log                    // so far, with its faults; only valid during Finish
	Afford  func(wait time.Duration) bool // see scope.Afford
}

// A Turn is a client's request for an operation.
type Turn struct {
	Want    Intent
	Node    string
	Adapter any
	Rand    *rand.Rand
	Reader  bool // the client never writes
	Healed  bool // Check has ended the faults
	// ReadEvidence is true if no node has answered a read since healing, so even an expensive read is worthwhile to prove liveness.
	ReadEvidence bool
	// ServesReads and ServesWrites say what the node has served in this phase.
	ServesReads, ServesWrites bool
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

// A Result stores an adapter's answer in its operation, and returns what the client does next. The Driver serializes it with
// the methods of the Generator. It may be nil.
type Result func(*oplog.Op, *oplog.Symbols) Sequel

// A Sequel is what a client does right after an operation has succeeded; nil ends the turn. The context of that
// operation is not canceled yet, since it may have begun a transaction.
type Sequel func(*Session)

// A Call calls an adapter, as Generator.Perform does.
type Call func(ctx context.Context, adapter any) (Result, error)

// A Misuse is an error of Perform that breaks the workload: the adapter or the test is mistaken.
type Misuse string

func (m Misuse) Error() string { return string(m) }

// A Finality is the state of the final read.
type Finality int

// The states, in their order.
const (
	Unfinished Finality = iota
	Overdue             // like Lacking, but the missing data gets the whole Liveness timeout to appear
	Lacking             // the history can be checked, but the missing data may only be late
	Finished
)

// DefaultLiveness is how long a system gets to serve, at first and after healing.
const DefaultLiveness = 30 * time.Second

// Options are what package workload lets a test choose.
type Options struct {
	Clients   int
	Standbys  bool // add two standby writers for each node
	Timeout   time.Duration
	Liveness  time.Duration
	EveryNode bool
	AnyNode   bool
	NoRestart bool
	Seed      uint64
	ValueSize int // the limit of workload.ValueSizes, in bytes; 0 without it
}

// WaitTimeout is how long the final read waits for data that may only be late.
func (o Options) WaitTimeout() time.Duration { return min(5*o.Timeout, o.Liveness) }
