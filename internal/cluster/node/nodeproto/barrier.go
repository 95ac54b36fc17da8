package nodeproto

import (
	"errors"
	"fmt"
	"strings"

	"github.com/distkit/dist/internal/cluster/wire"
)

// A BarrierRequest is an arrival at a barrier, or withdraws the arrival with the same ID.
type BarrierRequest struct {
	ID   uint64
	Name string
	Step uint64 // the CallAll that the arriving call is part of; 0 if there is none

	HasDeadline  bool `cbor:",omitempty"` // the wait ends by itself
	OutlastsTest bool `cbor:",omitempty"` // a function that a shared node serves is waiting
}

// A BarrierAnswer says how the wait at a barrier ended.
type BarrierAnswer struct {
	Failed  bool
	GaveUp  bool // the arrival was withdrawn
	Arrived []string
	Missing []Missing
}

// TheTest is the name of the test process among the participants of a barrier.
const TheTest = "the test"

// Missing is a node, or the test, that is not at a barrier.
type Missing struct {
	Node   string
	Reason string // "killed by the test"; "suite.load is at load.go:12 [chan receive]"
	Stack  string // of the functions that run on the node; "" if the node does not answer
}

// ErrBarrier matches every *BarrierError, also one that has crossed the control channel. Such an
// error is a consequence of what happened on another node.
var ErrBarrier = errors.New("a barrier was not passed")

func init() { wire.Carry(ErrBarrier) }

// A BarrierError reports that a barrier was not passed, which participants had arrived, and where the others are.
type BarrierError struct {
	Name    string
	Arrived []string  // names of nodes, and TheTest
	Missing []Missing // the participants that had not arrived, or have exited since
	Err     error     // of the context that ended the wait; nil if a node can no longer arrive
}

func (e *BarrierError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "barrier %q: ", e.Name)
	if e.Err != nil {
		fmt.Fprintf(&b, "%v: ", e.Err)
	}
	var missing []string
	for _, m := range e.Missing {
		missing = append(missing, m.Node)
	}
	fmt.Fprintf(&b, "%s there, %s missing", subject(e.Arrived), subject(missing))
	for _, m := range e.Missing {
		fmt.Fprintf(&b, "\n    %s: %s", m.Node, m.Reason)
		for line := range strings.Lines(m.Stack) {
			b.WriteString("\n        " + strings.TrimRight(line, "\n"))
		}
	}
	return b.String()
}

// Unwrap returns Err.
func (e *BarrierError) Unwrap() error { return e.Err }

// Is reports whether target is ErrBarrier.
func (e *BarrierError) Is(target error) bool { return target == ErrBarrier }

// subject returns names with the verb that agrees with them.
func subject(names []string) string {
	switch len(names) {
	case 0:
		return "nobody is"
	case 1:
		return names[0] + " is"
	}
	return strings.Join(names, ", ") + " are"
}
