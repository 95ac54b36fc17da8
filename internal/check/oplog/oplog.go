// Package oplog represents a workload's history as plain data. Workloads record it, failed tests save it, package
// jepsen reads it from Jepsen's files, and the checkers and the report consume it.
package oplog

import (
	"math"
	"slices"
	"strconv"
	"time"
)

// A Log is one history.
type Log struct {
	Workload string // a workload that package verdict checks, "custom" or "history"
	Model    string // the isolation level or guarantee that was promised; "": the workload's default
	Initial  Value  // the initial value of each register
	Untimed  bool   // the times only give the order, because the imported file had no times

	TTL      time.Duration // of a lock's lease
	Liveness time.Duration // how long the final read waits for the system

	Ops     []Op    // in any order
	Faults  []Fault // in order of From
	Skews   []Fault // the intervals in which some node's clock differed from the machine's
	Symbols Symbols
}

// An Op is one operation of a client: a transaction, or a single step.
type Op struct {
	Client   int    // a client waits for at most one operation at a time
	Node     string // the node that the client is bound to; "" if unknown
	Outcome  Outcome
	Final    bool          // it is part of the read after all faults were healed
	Doubtful bool          // the client reported it as Failed, but the error is a timeout or a lost connection
	Line     int32         // the line of its call in an imported file; 0 otherwise
	Call     time.Duration // since the history began
	Return   time.Duration // when the client stopped waiting; no bound on the effect if Indeterminate
	Steps    []Step
	Error    string // set unless the outcome is OK
	Text     string // a description of the operation, if only the test knows the model
}

// MayGoOn reports whether the operation may take effect after its client has stopped waiting.
func (o *Op) MayGoOn() bool { return o.Outcome == Indeterminate || o.Doubtful }

// IsRequest reports whether the client has waited for an answer, so that the operation has a latency.
func (o *Op) IsRequest() bool {
	return len(o.Steps) == 0 || !slices.Contains([]Func{Watch, Deliver, Mark, Abandon}, o.Steps[0].Func)
}

// An Outcome is Jepsen's :ok, :fail or :info.
type Outcome uint8

const (
	Indeterminate Outcome = iota // it takes effect any time after its call, or never
	OK
	Failed // it has certainly had no effect
)

func (o Outcome) String() string { return [...]string{"indeterminate", "ok", "failed"}[o] }

// A Step is what an operation does to one key. Results count only if the operation is OK.
type Step struct {
	Func  Func
	Key   Value // Nil if the workload has one object
	Value Value // the value written, added, appended or enqueued, or returned by Read, Dequeue or Receive
	Old   Value // the value that CAS expects
	List  []Value
	// Position is a position in a stream, or a fencing token. In a result, 0 means that the system does not report it.
	Position uint64
}

// Writes reports whether the step changes the system's stored state.
func (s Step) Writes() bool {
	return slices.Contains([]Func{Write, CAS, Add, Append, Enqueue, Publish, Delete, Trim, Acquire}, s.Func)
}

// A Func is the kind of a Step.
type Func uint8

const (
	Read     Func = iota // a register: Value
	Write                // a register
	CAS                  // a register, which had Old
	CASMiss              // a CAS that was answered with "not swapped": the register did not have Old
	Add                  // to a set
	ReadList             // a set, in any order, a list, or a queue that is drained at once: List
	Append               // to a list
	Enqueue              // a message
	Dequeue              // Value, or Nil if the queue was empty
	Receive              // like Dequeue, but the queue keeps the message until an Ack
	Ack                  // of the message that the client has just received

	Publish // an event, which gets Position
	Delete  // a key, which makes an event without a Value
	Trim    // the stream through Position
	Watch   // after Position, as a client of its own; OK if the client has ended it
	Deliver // an event to the client's watch
	Mark    // tells the client's watch that it has all events through Position

	Acquire     // the lock Key for the owner Value, with the token Position
	AcquireMiss // an Acquire that was refused
	Renew       // the owner has held the lock ever since Acquire
	RenewMiss   // it has lost the lock
	Release     // the lock, if the owner still has it
	Abandon     // the owner's client disconnects instead
)

var funcNames = []string{
	"read", "write", "cas", "cas-miss", "add", "read-list", "append", "enqueue", "dequeue", "receive", "ack",
	"publish", "delete", "trim", "watch", "deliver", "mark",
	"acquire", "acquire-miss", "renew", "renew-miss", "release", "abandon",
}

func (f Func) String() string { return funcNames[f] }

// A Fault is the interval in which a fault was active. From and To are equal for an instantaneous fault.
type Fault struct {
	Text string        `json:"text"` // "partition node-1 | node-2, node-3"
	From time.Duration `json:"from"`
	To   time.Duration `json:"to"`
}

// A Value is a key or a value: an integer, Nil, or a symbol. Histories have millions, so they are
// not strings.
type Value int64

// Nil is the absence of a value. The next maxSymbols values are symbols.
const (
	Nil        Value = math.MinInt64
	maxSymbols       = 1 << 32
)

// Symbols are the texts of the values that are not integers. The zero value has none. It is not safe
// for concurrent use.
type Symbols struct {
	texts  []string
	values map[string]Value
}

// Value returns the value of a text: Nil for "", an integer if the text is that integer's canonical form, and
// otherwise a symbol.
func (s *Symbols) Value(text string) Value {
	if text == "" {
		return Nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && Value(n) > Nil+maxSymbols && strconv.FormatInt(n, 10) == text {
		return Value(n)
	}
	v, ok := s.values[text]
	if !ok {
		if s.values == nil {
			s.values = make(map[string]Value)
		}
		s.texts = append(s.texts, text)
		v = Nil + Value(len(s.texts))
		s.values[text] = v
	}
	return v
}

// Text is the inverse of Value.
func (s *Symbols) Text(v Value) string {
	switch {
	case v == Nil:
		return ""
	case v <= Nil+Value(len(s.texts)):
		return s.texts[v-Nil-1]
	}
	return strconv.FormatInt(int64(v), 10)
}
