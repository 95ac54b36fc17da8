// Package blame says whether a diagnosis counts against the system under test.
//
// The code of a diagnosis names a symptom, and one symptom can have either cause: an address is in use
// because a stranger holds it, or because the server has left its own socket behind. Package diagnostics
// weighs the evidence. This package carries the result, to keep it out of the public API.
package blame

// A Blame is what the system under test is responsible for. Its values are stored with diagnoses.
type Blame string

const (
	// None means that the machine is the cause, or that the code says all that is known.
	None Blame = ""
	// Exit means that a node has exited or failed to start, and no evidence points to the machine.
	Exit Blame = "exit"
)

// Of returns the blame of a *diagnostics.Diagnosis. That package sets it.
var Of func(diagnosis error) Blame

// OverLimit is the line that dist appends to the log of a container that has a memory limit, when the
// OOM killer has killed it.
const OverLimit = "dist: the container has exceeded its memory limit"
