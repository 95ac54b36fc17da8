package podnode

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"syscall"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An opening is the first message of a stream between two agents, or between an agent and the test process. It is sent with
// wire.Greet.
type opening struct {
	Kind    string `json:"kind"`
	Node    uint64 `json:"node,omitempty"`    // kindNode: the process
	File    *file  `json:"file,omitempty"`    // kindFile
	Secret  string `json:"secret,omitempty"`  // the run's secret, on streams between pods
	Cluster string `json:"cluster,omitempty"` // kindDial, kindDatagrams
	Pod     int    `json:"pod,omitempty"`     // kindDatagrams: the pod that they come from
	Addr    string `json:"addr,omitempty"`    // kindDial: the address to dial on the other side
}

const (
	kindControl   = "control"
	kindNode      = "node"      // the control channel of a node
	kindFile      = "file"      // the contents of a file
	kindDial      = "dial"      // a connection, after one byte that confirms that the dial has succeeded
	kindDatagrams = "datagrams" // see datagrams.go
)

// Requests that the test side sends.
const (
	methodHello   = "agent.hello"   // -> hello
	methodPrepare = "agent.prepare" // prepareRequest
	methodRead    = "agent.read"    // fileRequest -> []byte
	methodWrite   = "agent.write"   // fileRequest
	methodDiscard = "agent.discard" // string, the directory
	methodStart   = "agent.start"   // startRequest: a node of the test binary
	methodRun     = "agent.run"     // runRequest: a command
	methodAct     = "agent.act"     // actRequest -> bool: the process had already exited
	methodJoin    = "agent.join"    // membership
	methodLeave   = "agent.leave"   // string, the cluster
	methodFaults  = "agent.faults"  // faultsRequest -> faultsAnswer
	methodBound   = "agent.bound"   // string, the cluster -> bool: a node there receives datagrams
)

// Requests that the agent sends.
const (
	methodSaid  = "test.said"  // said
	methodEnded = "test.ended" // ended
)

type (
	hello struct {
		Secret string   // other agents have to present it
		Args   []string // of the test binary. They may hold secrets, so they are not in the pod's spec.
		Addr   string   // in the answer: where other agents reach this agent
	}
	file struct {
		Hash string `json:"hash"`
		Size int64  `json:"size"`
	}
	prepareRequest struct {
		Directory engine.Directory  // without Copy
		Copy      []nodefiles.Entry // see pod.upload
	}
	fileRequest struct {
		Dir, Name string
		Data      []byte
		Perm      fs.FileMode
	}
	startRequest struct {
		Process uint64
		Env     []string
		Where   where
	}
	runRequest struct {
		Process uint64
		File    *file  // the file to run; nil: Path names an executable in the pod
		Path    string // a name to look up in PATH, or a path relative to Dir
		Args    []string
		Env     []string
		Dir     string
		Where   where
		Stderr  bool // standard error is kept apart from standard output, and both are limited to nodefiles.MaxSize
		InPod   bool // see engine.Away
	}
	// where is a node's cluster, and its index in that cluster.
	where struct {
		Cluster string // "": none
		Place   int
	}
	actRequest struct {
		Process uint64
		Act     string // "kill", "pause", "resume", or a signal
	}
	said struct {
		Process uint64
		Text    []byte
		Stderr  bool // the text is from standard error, which is kept apart
	}
	ended struct {
		Process uint64
		Exit    diagnostics.Exit
	}
	// A membership describes a cluster to an agent.
	membership struct {
		Cluster string
		Pod     int      // the pod that the agent is in
		Pods    []string // the agents' addresses, by pod; index 0 is the test process, whose address is empty
		Ports   []string
		Nodes   []member // by node index

		HostPorts []int // ports of the test's machine that nodes reach at 127.0.0.1
	}
	member struct {
		Pod    int
		Addr   map[string]string // by port: the address that others dial
		Behind map[string]string // by port: the address that the node binds
	}
	faultsRequest struct {
		Cluster string
		Reset   bool   // reset the connections in Areas, whatever the conditions are
		Areas   []area // without Reset: all pairs that have a condition
	}
	faultsAnswer struct {
		Ended       int
		Unsupported *network.Unsupported
	}
	nothing struct{}
)

// An answer has the result of a request, or a diagnosis of its failure that was made where the failure happened.
type answer[T any] struct {
	Value     T
	Diagnosis []byte // JSON
}

func handle[In, Out any](ctx context.Context, body []byte, f func(context.Context, In) (Out, error)) ([]byte, error) {
	in, err := wire.Unmarshal[In](body)
	if err != nil {
		return nil, err
	}
	var a answer[Out]
	a.Value, err = f(ctx, in)
	if e, ok := errors.AsType[*engine.Error](err); ok {
		diagnostics.Gather(ctx, &e.Failure)
		a.Diagnosis, err = json.Marshal(diagnostics.Diagnose(e.Failure))
	}
	if err != nil {
		return nil, err
	}
	return wire.Marshal(a)
}

// call is the other side of handle.
func call[Out, In any](ctx context.Context, c *wire.Conn, method string, in In) (Out, error) {
	a, err := wire.Ask[answer[Out]](ctx, c, method, in)
	if err == nil && a.Diagnosis != nil {
		d := new(diagnostics.Diagnosis)
		if err = json.Unmarshal(a.Diagnosis, d); err == nil {
			if d.Code == diagnostics.ExecBusy {
				d.Err = syscall.ETXTBSY // tells package program to retry
			}
			err = &engine.Error{Failure: diagnostics.Failure{Phase: d.Phase, Op: d.Problem, Err: d}}
		}
	}
	return a.Value, err
}

// present is an agent's first output. Nothing but this binary may be sent before it arrives, because the command that receives
// the binary in the pod may read beyond the end of the file.
const present = "dist: agent\n"
