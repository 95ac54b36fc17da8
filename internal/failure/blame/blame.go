// Package blame reports whether a diagnosis is the fault of the system under test.
//
// A diagnosis code names a symptom, and the same symptom can be caused by the system or by the machine: an address
// may be in use because an unrelated process holds it, or because the server left its own socket behind. Package
// diagnostics weighs the evidence. This package carries the result, to keep it out of the public API.
package blame

import (
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sys/private"
)

// A Blame is what the system under test is responsible for. Its values are stored with diagnoses.
type Blame string

const (
	// None means that the machine is the cause, or that the code says all that is known.
	None Blame = ""
	// Exit means that a node has exited or failed to start, and no evidence points to the machine.
	Exit Blame = "exit"
	// Crash is an Exit by a panic, a fatal error of Go's runtime, a data race, an abort or a bad memory access.
	Crash Blame = "crash"
	// Build means that the sources of a program do not compile.
	Build Blame = "build"
)

// A BuildError is an error of the go command whose diagnosis gets the blame Build.
type BuildError struct{ Err error }

func (e BuildError) Error() string { return e.Err.Error() }

func (e BuildError) Unwrap() error { return e.Err }

// An Assessment is the part of a *diagnostics.Diagnosis that only this module may read.
type Assessment struct {
	Blame  Blame  `json:"blame,omitempty"`
	Origin Origin `json:"origin,omitzero"`
	// Broken says that nothing points to the machine, so that no fallback may hide the failure.
	Broken bool `json:"broken,omitempty"`
}

// Of returns the blame of a *diagnostics.Diagnosis.
func Of(diagnosis private.Holder[Assessment]) Blame { return private.Get(diagnosis).Blame }

// IsBroken returns Assessment.Broken of a *diagnostics.Diagnosis.
func IsBroken(diagnosis private.Holder[Assessment]) bool { return private.Get(diagnosis).Broken }

// OverLimit is the line that dist appends to the log of a container that has a memory limit, when the
// OOM killer has killed it.
const OverLimit = "dist: the container has exceeded its memory limit"

// An Origin is what a node's log says about where a failure came from. Package finding derives an identity from it.
type Origin struct {
	Message  string        `json:"message,omitempty"`
	Calls    []stack.Frame `json:"calls,omitempty"`     // innermost first; for a data race, one frame for each access
	Doubtful bool          `json:"doubtful,omitempty"`  // the log names no cause, or one that the node may have survived
	LastLine string        `json:"last_line,omitempty"` // the log's last line, if Doubtful
	Status   string        `json:"status,omitempty"`    // the exit status; "" if the node has not exited
}

// OriginOf returns the origin of a *diagnostics.Diagnosis.
func OriginOf(diagnosis private.Holder[Assessment]) Origin { return private.Get(diagnosis).Origin }
