package plugin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/wire"
)

// Protocol is the version of all that follows.
const Protocol = 1

type (
	greeting struct { // the test side's
		Protocol int    `json:"protocol"`
		Module   string `json:"module"`
		Run      string `json:"run"`
	}
	welcome struct { // the engine's
		Protocol int      `json:"protocol"`
		Module   string   `json:"module"`
		Refused  *Problem `json:"refused,omitempty"`
		Services bool     `json:"services,omitempty"` // it answers the requests of services.go, and heeds the fields there

		Scheduling bool `json:"scheduling,omitempty"` // it heeds the requests and the timeout of a PodRequest
		Patching   bool `json:"patching,omitempty"`   // it applies the Patch of a PodRequest
	}
)

// Requests of the test side.
const (
	methodImage    = "engine.image"    // ImageRequest, Image
	methodJoin     = "engine.join"     // JoinRequest, Network
	methodLeave    = "engine.leave"    // LeaveRequest
	methodPrepare  = "engine.prepare"  // Directory
	methodAddFiles = "engine.addfiles" // Directory, of which nothing is removed
	methodDiscard  = "engine.discard"  // DiscardRequest
	methodRun      = "engine.run"      // Command, Started
	methodAct      = "engine.act"      // ActRequest, Acted
	methodPod      = "engine.pod"      // PodRequest, Pod
	methodWhy      = "engine.why"      // string, the name of a pod that is gone; string
	methodClose    = "engine.close"    // everything is removed when it is answered
)

// Requests of the engine.
const (
	methodSay   = "test.say"   // Saying
	methodEnded = "test.ended" // Ending
)

type (
	// An ImageRequest asks for an image, which is pulled if it is not there.
	ImageRequest struct {
		Name string // "postgres:17"
		Say  uint64 // the number under which its progress is told; 0: nobody wants to know
	}
	// An Image is one that is there.
	Image struct {
		ID    string
		Ports []int // of TCP, that it says its program listens on, in order

		Health   []string // its HEALTHCHECK, as a command; nil: it has none
		Inputs   []string // files and directories that it was built from
		Volatile bool     // it was built from something that no file stands for, too
	}
	// A JoinRequest asks for a network for one cluster, with addresses for its containers.
	JoinRequest struct{ Nodes int }
	// A Network is where the containers of a cluster are.
	Network struct {
		Gateway string   // of an engine without services: the address of this machine, which the containers reach
		Nodes   []string // addresses for containers
		Remote  bool     // this machine does not reach them, but through relays: see Wiring
	}
	// A LeaveRequest ends the network that has these addresses, with its containers.
	LeaveRequest struct{ Nodes []string }
	// A Directory is what a node has of its own. What there was of that before is removed.
	Directory struct {
		Dir   string            // where the node finds it, and what tells nodes apart
		Image string            // its id
		Files map[string]string // contents by name, relative to Dir or absolute
		Copy  map[string]string // from such a name to a file or directory on this machine
		Owner string            // the user that they belong to; "": as the image says
	}
	// A DiscardRequest removes what a node had.
	DiscardRequest struct{ Dir string }
	// A Command is one to run for a node.
	Command struct {
		Dir    string // of the node
		Image  string // its id
		Path   string // the executable; "": what the image runs
		Args   []string
		Env    []string // added to that of the image
		User   string   // "": as the image says
		Addr   string   // in the network of its cluster
		Log    string   // file on this machine that its output is appended to
		Beside bool     // it is not what the node is, but helps it: before the node starts, or in the same container

		Probe  bool    // it is the image's HEALTHCHECK, and runs in the image's working directory
		Stderr string  // file that its standard error is appended to; "": Log
		Memory int64   // limit in bytes; 0: none
		CPUs   float64 // limit in processors; 0: none
	}
	// Started is a process that runs.
	Started struct {
		Process uint64
		PID     int // on this machine; 0: it has none, or nobody knows
	}
	// A PodRequest asks for a pod that runs an executable of this machine, whose standard input and
	// output are the stream that the engine passes over descriptor 3.
	PodRequest struct {
		Dir      string   // a volume of the pod's, and the only place that the program writes to
		Path     string   // of the executable
		Args     []string // without its name
		Env      []string // besides DIST_POD_IP, which has the address of the pod
		Deadline int64    // Unix time in seconds at which the pod has to end, whatever happens

		Image     string // which needs a shell and head
		Namespace string // "": that of the user's configuration
		CPU       string // that the pod may use: "2", "500m"
		Memory    string // "1Gi"

		// An engine heeds these if it says "scheduling" in its first message. An older test binary
		// does not send them; [Main] then fills in what they used to be fixed at.
		CPURequest      string        // what the scheduler reserves for the pod: "20m"
		MemoryRequest   string        // "32Mi"
		ScheduleTimeout time.Duration // how long the pod may be unschedulable: 30 s

		Patch string // a strategic merge patch for the pod, in YAML or JSON; only for an engine that says "patching"
	}
	// A Pod is one that has begun to run the executable.
	Pod struct {
		Name   string
		Stream uint64 // the number that the descriptor has been passed with
	}
	// An ActRequest does something to a process: "kill", "pause" and "resume" act on all of its
	// container and return when that is done, and the name of a signal sends this to the process.
	ActRequest struct {
		Process uint64
		Act     string
	}
	// Acted is what became of that.
	Acted struct {
		Ended bool // the process had ended
	}
	// A Saying is something that people want to know while they wait.
	Saying struct {
		Say  uint64
		Text string
	}
	// An Ending is that of a process: of a container when it is gone.
	Ending struct {
		Process uint64
		Exit    diagnostics.Exit
	}
)

// A Problem is why something could not be done, as an error.
type Problem struct {
	Code    diagnostics.Code `json:"code,omitempty"` // decides the diagnosis; "": found from the rest
	Text    string           `json:"text"`
	Details []string         `json:"details,omitempty"` // further facts, one a line
}

func (p *Problem) Error() string { return p.Text }

func problem(err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	return &Problem{Text: err.Error()}
}

type answer[T any] struct {
	Value   T
	Problem *Problem
}

type nothing struct{}

// handle answers a request of one method.
func handle[In, Out any](ctx context.Context, body []byte, f func(context.Context, In) (Out, error)) ([]byte, error) {
	in, err := wire.Unmarshal[In](body)
	if err != nil {
		return nil, err
	}
	var a answer[Out]
	if a.Value, err = f(ctx, in); err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		a.Problem = problem(err)
	}
	return wire.Marshal(a)
}

// call is the other side of handle. Its error is an *engine.Error, unless ctx ended.
func call[Out, In any](ctx context.Context, c *wire.Conn, method, op string, in In) (Out, error) {
	a, err := wire.Ask[answer[Out]](ctx, c, method, in)
	switch {
	case err == nil && a.Problem == nil:
		return a.Value, nil
	case err == nil:
		return a.Value, failed(op, a.Problem)
	case ctx.Err() != nil:
		return a.Value, ctx.Err()
	}
	return a.Value, failed(op, &Problem{Code: diagnostics.EngineGone, Text: err.Error()})
}

func failed(op string, p *Problem) error {
	return &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhasePrepare, Code: p.Code, Op: op, Err: errors.New(p.Text), Details: p.Details}}
}

func mismatch(name string, theirs int, module string) *Problem {
	return &Problem{Code: diagnostics.EngineVersion, Text: fmt.Sprintf("%s speaks version %d of the protocol (dist %s), this process version %d (dist %s)", name, theirs, module, Protocol, wire.ModuleVersion())}
}
