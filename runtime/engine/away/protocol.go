package away

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"syscall"

	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/network"
	"github.com/distkit/dist/runtime/wire"
)

// An opening is what a stream between two of us begins with, by wire.Greet.
type opening struct {
	Kind    string `json:"kind"`
	Node    uint64 `json:"node,omitempty"`    // kindNode: the process
	File    *file  `json:"file,omitempty"`    // kindFile
	Secret  string `json:"secret,omitempty"`  // of the run, between pods
	Cluster string `json:"cluster,omitempty"` // kindDial, kindDatagrams
	Pod     int    `json:"pod,omitempty"`     // kindDatagrams: where they come from
	Addr    string `json:"addr,omitempty"`    // kindDial: the address that is dialled there
}

const (
	kindControl   = "control"
	kindNode      = "node"      // the control channel of a node
	kindFile      = "file"      // the contents of a file
	kindDial      = "dial"      // a connection, once one byte has said that there is one
	kindDatagrams = "datagrams" // see datagrams.go
)

// Requests of the test side.
const (
	methodHello   = "agent.hello"   // -> hello
	methodPrepare = "agent.prepare" // prepareRequest
	methodRead    = "agent.read"    // fileRequest -> []byte
	methodWrite   = "agent.write"   // fileRequest
	methodDiscard = "agent.discard" // string, the directory
	methodStart   = "agent.start"   // startRequest: a node of the test binary
	methodRun     = "agent.run"     // runRequest: a command
	methodAct     = "agent.act"     // actRequest -> bool: the process had ended
	methodJoin    = "agent.join"    // membership
	methodLeave   = "agent.leave"   // string, the cluster
	methodFaults  = "agent.faults"  // faultsRequest -> faultsAnswer
	methodBound   = "agent.bound"   // string, the cluster -> bool: a node there receives datagrams
)

// Requests of the agent.
const (
	methodSaid  = "test.said"  // said
	methodEnded = "test.ended" // ended
)

type (
	hello struct {
		Secret string   // that other agents have to know
		Args   []string // of the test binary. They may hold secrets, so they are not in the pod's spec.
		Addr   string   // -> where other agents reach this one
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
		File    *file  // that is run; nil: Path is one of the pod
		Path    string // a name for PATH, or a path from Dir
		Args    []string
		Env     []string
		Dir     string
		Where   where
		Stderr  bool // standard error is kept apart from standard output, and both are limited to nodefiles.MaxSize
		InPod   bool // see engine.Away
	}
	// where is a node's place in a cluster.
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
		Stderr  bool // on a standard error that is kept apart
	}
	ended struct {
		Process uint64
		Exit    diagnostics.Exit
	}
	// A membership tells an agent of a cluster.
	membership struct {
		Cluster string
		Pod     int      // that the agent is in
		Pods    []string // addresses of agents, by pod; that of the test process, 0, is empty
		Ports   []string
		Nodes   []member // by place

		HostPorts []int // of the test's machine, that nodes reach at 127.0.0.1
	}
	member struct {
		Pod    int
		Addr   map[string]string // by port, that others dial
		Behind map[string]string // by port, that the node binds
	}
	faultsRequest struct {
		Cluster string
		Reset   bool   // connections are ended, whatever the conditions are
		Areas   []area // or all that have a condition
	}
	faultsAnswer struct {
		Ended       int
		Unsupported *network.Unsupported
	}
	nothing struct{}
)

// An answer has the result of a request, or what is known of its failure where that happened.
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
				d.Err = syscall.ETXTBSY // by which package program knows that it is to try again
			}
			err = &engine.Error{Failure: diagnostics.Failure{Phase: d.Phase, Op: d.Problem, Err: d}}
		}
	}
	return a.Value, err
}

// present is what an agent says first. Until then, whoever has made the pod may take more from the
// stream than the file of this binary.
const present = "dist: agent\n"
