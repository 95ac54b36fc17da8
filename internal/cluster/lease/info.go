package lease

import (
	"time"

	"github.com/distkit/dist/runtime/diagnostics"
)

// The JSON of the types in this file is what distkit ps -json prints, so its field names are permanent.

// Info describes a cluster.
type Info struct {
	ID      string     `json:"id"`
	Program string     `json:"program"` // "redis+sentinel" if its groups run several
	Nodes   []NodeInfo `json:"nodes"`
	Reused  bool       `json:"reused"`          // it had been leased before
	Inputs  []string   `json:"-" cbor:"inputs"` // of its programs; see inputs.Touch
	Build   string     `json:"build"`           // identifies the build of its programs
	Started time.Time  `json:"started"`
	Leases  []Holder   `json:"leases"`
	Waiting []string   `json:"waiting,omitempty"` // the queued requests, in order
	Secrets []string   `json:"-" cbor:"secrets"`  // what its owner masks, so that others can mask its logs; see secret.Known
	Over    int        `json:"-" cbor:"over"`     // by how many nodes it exceeds the machine's quota
}

// A Holder describes one lease of a cluster.
type Holder struct {
	Who    string    `json:"who"`
	Since  time.Time `json:"since"`
	Shared bool      `json:"shared"`
}

// NodeInfo describes a node.
type NodeInfo struct {
	Name     string            `json:"name"`                   // "node-1"
	Index    int               `json:"-" cbor:"index"`         // in its group
	Group    string            `json:"group,omitempty"`        // "" if the cluster has one without a name
	Program  string            `json:"program,omitempty"`      // "" for the test binary
	Addr     map[string]string `json:"addr"`                   // host:port, by port name
	URL      string            `json:"-" cbor:"url,omitempty"` // what clients connect to; "" if that is unknown
	Dir      string            `json:"dir"`                    // for its data, created on demand; "" if that is not on this machine
	In       string            `json:"in,omitempty"`           // "a container of redis:8", "a pod"; "" for a process of this machine
	Log      string            `json:"log"`                    // the file with its output
	Embedded bool              `json:"-" cbor:"embedded"`      // it runs in the test's process
	State
}

// State is what a node is doing.
type State struct {
	PID         int    `json:"pid"`              // of its latest process
	Up          bool   `json:"up"`               // that process exists, paused or not
	Paused      bool   `json:"paused,omitempty"` // by Pause
	Reason      string `json:"reason,omitempty"` // why it is down: "killed by the test", "exit status 2"
	As          string `json:"as,omitempty"`     // the program that it has been restarted as; "" for its group's program
	From        int64  `json:"-" cbor:"from"`    // the offset in the log where that process's output begins, in bytes
	Incarnation int    `json:"-" cbor:"life"`    // tells its processes apart, which PID does not for pods and embedded nodes

	Failpoints []string `json:"failpoints,omitempty"` // the failpoints that are set: "beforeSave=panic"
}

// NotStarted is the Reason of a late node that has never had a process.
const NotStarted = "it has not been started"

// HasStarted reports whether the node has ever had a process. PID cannot tell, since a pod has none.
func (s State) HasStarted() bool { return s.Reason != NotStarted }

// A Report says what happened to the nodes during a lease.
type Report struct {
	Problems []Problem
	Left     []string  // processes that had left their process groups, and have been killed
	Notes    []string  // for the test's log
	Replaced int       // nodes that should have stayed, but could not
	Ended    []Process `json:"-" cbor:"ended"` // the processes of the lease that have exited
}

// A Process describes a process that has exited.
type Process struct {
	Node string
	PID  int
	Exit diagnostics.Exit
}

// A Problem is something that went wrong on a node, and that the test has to be told.
type Problem struct {
	Node      string
	Diagnosis *diagnostics.Diagnosis `cbor:"-"`
	Fails     bool                   // it fails the test; otherwise it is only logged
	Noticed   bool                   // the test has already got an error about it
	Stacks    string                 // of the goroutines that did not stop
}

// Ended is the outcome of a request to stop a cluster.
type Ended struct {
	Cluster string `json:"cluster"`
	Refused string `json:"refused,omitempty"` // why it is still up; "" if it has been stopped
}

// An Incomplete is the error of a start in which only nodes of the test binary have failed. The
// others may be enough for the test.
type Incomplete struct {
	Missing int
	Err     error
}

func (e *Incomplete) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *Incomplete) Unwrap() error { return e.Err }
