package verifier

import (
	"time"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
)

// A Node holds the settings that a verifier shares with the node that it stands in for.
type Node struct {
	Identity nodeproto.Identity
	Env      []string
	WorkDir  string
}

// A Job is some calls in one process.
type Job struct {
	Node  *Node
	State string // the directory that the process sees as the node's
	Calls []Call // in turn, until one fails
	// Record, unless it is "", puts the state on a disk of its own, and is where that disk's record goes if a call starts one.
	Record string
	// Inspect, unless it is nil, gets the directory of the state after the process has exited.
	Inspect func(dir string)
	// Timeout does not count the time in which the process waits for a processor or a disk.
	Timeout time.Duration
}

// A Call is a node function, by its name in the table of functions, and its argument.
type Call struct {
	Function string
	Argument any
}

// A Result is the outcome of a job.
type Result struct {
	Symptom  string // what went wrong, in a line or a few; "": nothing
	Detail   string // a stack, or further failures
	Output   string // all that the process has printed and logged, without the middle if it is long
	Broken   string // the message of the broken assertion that Symptom describes; "" if there is none
	Hung     bool
	Returned bool // Symptom is an error that the call has returned
	Took     time.Duration
}
