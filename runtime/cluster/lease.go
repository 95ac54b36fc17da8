package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/runtime/diagnostics"
)

// EnvOwner names the registry file of the owner that a run's test binaries
// lease from, for whoever runs them (dist test) to set.
const EnvOwner = "DIST_OWNER"

// An Owner leases clusters.
type Owner interface {
	// Lease waits for its turn and until the cluster is ready. Its error is a
	// *diagnostics.Diagnosis or an *engine.Error, unless ctx ended.
	Lease(ctx context.Context, a Ask) (Lease, error)
}

// A Lease is somebody's hold on a cluster. Other than Info, its methods may be
// called at any time and from any goroutine; after Release they fail. Nodes are numbered over
// all groups.
//
// An error of a method that does something to a node is a *LostError if the node's process has
// ended by itself. Its holder knows of the end from then on, and Release tells nothing of it.
type Lease interface {
	// Info is the cluster as it was when the lease began.
	Info() Info
	// State is what a node is doing now.
	State(ctx context.Context, node int) (State, error)
	// Wait returns how the process that a node has now ended, as soon as it has. The lease's
	// holder knows of the end from then on.
	Wait(ctx context.Context, node int) (diagnostics.Exit, error)
	// Act does something to a node and returns when it is done.
	Act(ctx context.Context, node int, a Action) (State, error)
	// RestartAs has a node run another program from now on, until the lease ends. It returns
	// the files that the program is made of, too.
	RestartAs(ctx context.Context, node int, as As) (State, []string, error)
	// Failpoint has a failpoint of a node's program do what the terms say, until the process
	// or the lease ends; "off" ends it before.
	Failpoint(ctx context.Context, node int, name, terms string) error
	// Health tries nodes once, all with nil, and returns what is wrong in their order; nil
	// where nothing is.
	Health(ctx context.Context, nodes []int) ([]error, error)
	// Release ends the lease, and says what went wrong on the nodes meanwhile. It calls look,
	// if not nil, when nothing more happens to the nodes, and before others can have them.
	// With keep = false a cluster of this process does not stay for others. Programs that crash
	// as it stops are appended to the problems that look saw. Release does nothing the second time.
	Release(ctx context.Context, keep bool, look func(Report)) (Report, error)
}

// An As is what a node is restarted as.
type As struct {
	Program *config.Program
	Dir     string        // of distributed.toml
	Ready   time.Duration // as those of a Group
	Grace   time.Duration
}

// Info describes a cluster.
type Info struct {
	ID      string      `json:"id"`
	Program string      `json:"program"` // "redis+sentinel" if its groups run several
	Nodes   []NodeInfo  `json:"nodes"`
	Reused  bool        `json:"reused"`          // it had been leased before
	Inputs  []string    `json:"-" cbor:"inputs"` // files that the programs are made of, see program.Touch
	Build   string      `json:"build"`           // tells builds of the programs apart
	Started time.Time   `json:"started"`
	Leases  []LeaseInfo `json:"leases"`
	Waiting []string    `json:"waiting,omitempty"` // who wants it next, in order
	Over    int         `json:"-" cbor:"-"`        // how many nodes there are beyond what may run at once on this machine
}

// A LeaseInfo is one hold on a cluster.
type LeaseInfo struct {
	Who    string    `json:"who"`
	Since  time.Time `json:"since"`
	Shared bool      `json:"shared"`
}

// NodeInfo describes a node of a cluster.
type NodeInfo struct {
	Name    string            `json:"name"` // "node-1"
	Index   int               `json:"-" cbor:"index"`
	Group   string            `json:"group,omitempty"`   // "" if the cluster has one without a name
	Program string            `json:"program,omitempty"` // "" for the test binary
	Addr    map[string]string `json:"addr"`              // host:port by the name of a port
	Dir     string            `json:"dir"`               // its data; made when somebody wants it; "" if they are not on this machine
	In      string            `json:"in,omitempty"`      // "a container of redis:8", "a pod"; "": the node is a process of this machine
	Log     string            `json:"log"`               // file with its output
	Used    bool              `json:"-" cbor:"used"`     // an earlier lease had it
	State
}

// State is what a node is doing.
type State struct {
	PID    int    `json:"pid"`              // of its process, the last one if it has ended
	Up     bool   `json:"up"`               // the process exists, paused or not
	Paused bool   `json:"paused,omitempty"` // by Pause
	Reason string `json:"reason,omitempty"` // why it is not up: "killed by the test", "exit status 2"
	As     string `json:"as,omitempty"`     // the program it has been restarted as; "": its group's
	From   int64  `json:"-" cbor:"from"`    // where in the log its output begins, in bytes

	Failpoints []string `json:"failpoints,omitempty"` // that are set: "beforeSave=panic"
}

// An Action is something that is done to a node.
type Action string

// Actions.
const (
	Kill    Action = "kill"    // SIGKILL to all of its processes
	Stop    Action = "stop"    // as it should end; killed if ctx ends first
	Restart Action = "restart" // stopped if it runs, then started with the same name, addresses and data
	Pause   Action = "pause"   // SIGSTOP to all of its processes
	Resume  Action = "resume"  // SIGCONT
	Replace Action = "replace" // killed if it runs, then started with the same name and addresses, and the data of a new node

	// Quiesce precedes damage to a node's files. It fails unless the node is down, and waits for its last writes.
	Quiesce Action = "damage"
	// MarkDamaged excuses the exits of the node's later processes, until Replace. The next lease gets a new cluster.
	MarkDamaged Action = "mark as damaged"
)

// setFailpoint is no Action, but refused in the same words.
const setFailpoint Action = "set a failpoint of"

// past is an Action as something that happened.
func (a Action) past() string {
	return map[Action]string{Kill: "killed", Stop: "stopped", Restart: "restarted", Pause: "paused", Resume: "resumed", Replace: "replaced", Quiesce: "damaged", MarkDamaged: "damaged", setFailpoint: "fail", changeClock: "run on changed clocks", powerOff: "without power", failDisk: "fail"}[a]
}

// A Report is what there is to say at the end of a lease.
type Report struct {
	Problems []Problem
	Left     []string  // processes that had left their process groups, now gone
	Notes    []string  // for the test's log
	Kept     int       // nodes of the test binary that stay for others
	Replaced int       // nodes that were to be kept for others and could not be
	Ended    []Process `json:"-" cbor:"-"` // those that nodes have had during the lease and that have ended since
}

// A Process is one that a node has had.
type Process struct {
	Node string
	PID  int
	Exit diagnostics.Exit
}

// A Problem is something that went wrong on a node and that the test has to
// hear of.
type Problem struct {
	Node      string
	Diagnosis *diagnostics.Diagnosis
	Fails     bool   // the test; otherwise it is only told
	Stacks    string // of the node's goroutines, where it did not stop
}

// A LostError says that a node was gone before it answered.
type LostError struct {
	Node      string
	Op        string
	Reason    string // "killed by the test", where the test itself ended it
	Exit      diagnostics.Exit
	At        time.Time              // when its end was seen
	Log       []string               // last lines
	Diagnosis *diagnostics.Diagnosis `cbor:"-"` // nil where the test itself ended it
}

func (e *LostError) Error() string {
	if e.Diagnosis != nil {
		return e.Diagnosis.Error()
	}
	return fmt.Sprintf("%s: the node is gone: %s", e.Op, e.Reason)
}

// Unwrap returns the diagnosis, where there is one.
func (e *LostError) Unwrap() error {
	if e.Diagnosis == nil {
		return nil
	}
	return e.Diagnosis
}
