package external

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Protocol is the version of the protocol that this file defines.
const Protocol = 2

type (
	greeting struct { // the test side's first message
		Protocol int    `json:"protocol"`
		Module   string `json:"module"`
		Run      string `json:"run"`
	}
	welcome struct { // the engine's first message
		Protocol int      `json:"protocol"`
		Module   string   `json:"module"`
		Refused  *Problem `json:"refused,omitempty"`
	}
)

// Requests that the test side sends, each with the types of its body and its answer.
const (
	methodImage   = "engine.image"   // ImageRequest, Image
	methodJoin    = "engine.join"    // JoinRequest, Network
	methodLeave   = "engine.leave"   // LeaveRequest
	methodPrepare = "engine.prepare" // Directory
	methodDiscard = "engine.discard" // DiscardRequest
	methodRun     = "engine.run"     // Command, Started
	methodAct     = "engine.act"     // ActRequest, Acted
	methodPod     = "engine.pod"     // PodRequest, Pod
	methodWhy     = "engine.why"     // string, the name of a pod that is gone; string
	methodClose   = "engine.close"   // answered once everything has been removed
)

// Requests that the engine sends.
const (
	methodSay   = "test.say"   // Saying
	methodEnded = "test.ended" // Ending
)

type (
	// An ImageRequest asks for an image, which is pulled if it is missing.
	ImageRequest struct {
		Name string // "postgres:17"
		Say  uint64 // the number for its progress messages; 0: send none
	}
	// An Image is an image that the engine has available.
	Image struct {
		ID    string
		Ports []int // the TCP ports that the image declares, in order

		Health   []string // its HEALTHCHECK, as a command; nil: it has none
		Inputs   []string // files and directories that it was built from
		Volatile bool     // it was also built from an input that no file represents
	}
	// A JoinRequest asks for a network for one cluster, with addresses for its containers.
	JoinRequest struct{ Nodes int }
	// A Network is where the containers of a cluster are.
	Network struct {
		Nodes  []string // addresses for containers
		Remote bool     // this machine reaches the containers only through relays: see Wiring
	}
	// A LeaveRequest removes the network that has these addresses, with its containers.
	LeaveRequest struct{ Nodes []string }
	// A Directory is a node's own storage.
	Directory struct {
		Dir   string            // its path in the node, which also identifies the node
		Image string            // the image's ID
		Files map[string]string // contents by name, relative to Dir or absolute
		Copy  map[string]string // from such a name to a file or directory on this machine
		Owner string            // the user that owns the files; "": the image's default
		Keep  bool              // the previous contents stay, and only the files that the node lacks are added
	}
	// A DiscardRequest removes a node's container and storage.
	DiscardRequest struct{ Dir string }
	// A Command is a command to run for a node.
	Command struct {
		Dir    string // the node's directory
		Image  string // the image's ID
		Path   string // the executable; "": what the image runs
		Args   []string
		Env    []string // added to the image's environment
		User   string   // "": the image's default
		Addr   string   // in the network of its cluster
		Log    string   // file on this machine that its output is appended to
		Beside bool     // a helper instead of the node's main process: it runs before the node starts, or in the same container

		Probe  bool    // it is the image's HEALTHCHECK, and runs in the image's working directory
		Stderr string  // file that its standard error is appended to; "": Log
		Memory int64   // limit in bytes; 0: none
		CPUs   float64 // limit in processors; 0: none
	}
	// Started describes a process that has started.
	Started struct {
		Process uint64
		PID     int // on this machine; 0: it has none, or it is unknown
	}
	// A PodRequest asks for a pod that runs an executable of this machine, whose standard input and
	// output are the stream that the engine passes over descriptor 3.
	PodRequest struct {
		Dir      string   // a volume of the pod, and the only place that the program writes to
		Path     string   // of the executable
		Args     []string // without its name
		Env      []string // besides DIST_POD_IP, which has the address of the pod
		Deadline int64    // Unix time in seconds at which the pod has to end, whatever happens

		Image     string // must have a shell and the head command
		Namespace string // "": the namespace in the user's configuration
		CPU       string // the pod's CPU limit: "2", "500m"
		Memory    string // "1Gi"

		CPURequest      string        // what the scheduler reserves for the pod: "20m"
		MemoryRequest   string        // "32Mi"
		ScheduleTimeout time.Duration // how long the pod may be unschedulable: 30 s

		Patch string // a strategic merge patch for the pod, in YAML or JSON
	}
	// A Pod is a pod that has begun to run the executable.
	Pod struct {
		Name   string
		Stream uint64 // the number that the descriptor has been passed with
	}
	// An ActRequest acts on a process. "kill", "pause" and "resume" act on its whole container, and return when that is done. The
	// name of a signal sends that signal to the process.
	ActRequest struct {
		Process uint64
		Act     string
	}
	// Acted is the result of an ActRequest.
	Acted struct {
		Ended bool // the process had already exited
	}
	// A Saying is a progress message for a user who is waiting.
	Saying struct {
		Say  uint64
		Text string
	}
	// An Ending reports the exit of a process. For a container, it is sent when the container is gone.
	Ending struct {
		Process uint64
		Exit    diagnostics.Exit
	}
)

// A Problem is an error that says why a request has failed.
type Problem struct {
	Code    diagnostics.Code `json:"code,omitempty"` // selects the diagnosis; "": derived from the other fields
	Text    string           `json:"text"`
	Details []string         `json:"details,omitempty"` // further facts, one for each line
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
