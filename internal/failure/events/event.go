package events

import (
	"encoding/json"
	"strings"
	"time"
)

// Schema is what a file's first line says it is.
const Schema = "dist.events/1"

// A Kind says what an event is about.
type Kind string

// The kinds of events. docs/reference/events.md says when each is written, and what is in
// it.
const (
	Run       Kind = "run"
	Test      Kind = "test"
	Decision  Kind = "decision"
	Lease     Kind = "lease"
	Start     Kind = "start"
	Retry     Kind = "retry"
	Exit      Kind = "exit"
	Call      Kind = "call"
	CallDone  Kind = "call.done"
	Barrier   Kind = "barrier"
	Stuck     Kind = "stuck"
	Fault     Kind = "fault"
	FaultDone Kind = "fault.done"
	Schedule  Kind = "schedule"
	Role      Kind = "role"
	State     Kind = "state"
	Check     Kind = "check"
	Operation Kind = "operation"
	History   Kind = "history"
	Anomaly   Kind = "anomaly"
	Exchange  Kind = "exchange"
	Leak      Kind = "leak"
	Diagnose  Kind = "diagnosis"
	Log       Kind = "log"
	Print     Kind = "print"
	Said      Kind = "said"
	Dropped   Kind = "dropped"
)

// Kinds are all kinds of events.
var Kinds = []Kind{Run, Test, Decision, Lease, Start, Retry, Exit, Call, CallDone, Barrier, Stuck, Fault, FaultDone, Schedule, Role, State, Check, Operation, History, Anomaly, Exchange, Leak, Diagnose, Log, Print, Said, Dropped}

// frequent are the kinds of which there may be any number: where they do not
// fit any more, the oldest of them make room for the newest.
func (k Kind) frequent() bool {
	switch k {
	case Call, CallDone, Barrier, State, Log, Print:
		return true
	}
	return false
}

// An Event is one line of the file but the first. Fields that do not concern its
// kind are zero, and not written.
type Event struct {
	At      time.Duration `json:"t"` // since the start of the run; when it began, if Dur is set
	Kind    Kind          `json:"kind"`
	Dur     time.Duration `json:"dur,omitempty"`
	Test    string        `json:"test,omitempty"`
	Cluster string        `json:"cluster,omitempty"`
	Node    string        `json:"node,omitempty"` // "": the test process
	Peer    string        `json:"peer,omitempty"`
	ID      uint64        `json:"id,omitempty"` // joins a Call with its CallDone, and a Fault with its FaultDone
	What    string        `json:"what,omitempty"`
	Text    string        `json:"text,omitempty"`
	Outcome string        `json:"outcome,omitempty"`
	Error   string        `json:"error,omitempty"`
	Reason  string        `json:"reason,omitempty"`
	PID     int           `json:"pid,omitempty"`
	Size    int           `json:"size,omitempty"`
	Seed    uint64        `json:"seed,omitempty"`
	Bytes   int           `json:"bytes,omitempty"`
	Code    string        `json:"code,omitempty"`
	File    string        `json:"file,omitempty"`
	Reused  bool          `json:"reused,omitempty"`
	Nodes   []string      `json:"nodes,omitempty"`
	Addrs   []string      `json:"addrs,omitempty"` // "raft=127.3.4.5:7000", or "=127.0.4.0" for all ports
	// Pairs are the directed pairs of nodes that are cut from now on. In a Fault
	// of the network it is empty where none is, and nil if there are too many.
	Pairs [][2]string `json:"pairs,omitzero"`
	// Cuts are the same as pairs of sets of nodes, each as Nodes writes it.
	Cuts [][2]string `json:"cuts,omitzero"`
	In   string      `json:"in,omitempty"`  // the argument of a call
	Out  string      `json:"out,omitempty"` // its result
	// Op is a Fault as data, see docs/reference/events.md.
	Op json.RawMessage `json:"op,omitempty"`
	// Hits is what a fault has touched; -1 if that cannot be counted. A fault that lasts has it
	// in its FaultDone.
	Hits *int64 `json:"hits,omitempty"`
	// Decisive marks the Said that a test's verdict rests on.
	Decisive bool `json:"decisive,omitempty"`
}

// End is when the event was over, since the start of the run.
func (e *Event) End() time.Duration { return e.At + e.Dur }

// Outcomes of events.
const (
	OK      = "ok"
	Error   = "error"
	Panic   = "panic"
	Lost    = "lost"  // the node was gone
	Ended   = "ended" // the context was
	Failed  = "failed"
	Skipped = "skipped"
	Passed  = "ok"
	Killed  = "killed"
	Crashed = "crashed"
)

// A Header is the first line of a file.
type Header struct {
	Schema  string    `json:"schema"`
	Run     string    `json:"run"`
	Start   time.Time `json:"start"`
	Package string    `json:"package"`
	PID     int       `json:"pid"`
	Go      string    `json:"go"`
	OS      string    `json:"os"`
	Arch    string    `json:"arch"`
	Args    []string  `json:"args"` // of the test binary, without its name
	CPUs    int       `json:"cpus"`

	// Within tells the runs of one dist test, or of one go test, from others: the
	// packages of one command line have the same. It is "" where nothing is above
	// the test binary.
	Within string `json:"within,omitempty"`

	Simulated bool `json:"simulated,omitempty"` // Start and all other times are virtual
}

// StateLine describes an event of the kind State in one line: "raft: Term=2 Role=Leader".
func (e *Event) StateLine() string {
	if e.Reason != "" {
		return e.What + ": no answer: " + e.Reason
	}
	return e.What + ": " + strings.ReplaceAll(e.Text, "\n", " ")
}
