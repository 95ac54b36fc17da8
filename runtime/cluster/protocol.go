package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"time"

	"github.com/distkit/dist/internal/clock"
	"github.com/distkit/dist/internal/nodefiles"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/program"
)

// protocol is the version of what passes between a Client and a Server. They
// may be of different versions of this module: whatever changes below, or in
// the types that cross, makes another one (TestProtocol notices).
const protocol = 10

// Before a wire.Conn begins, each side says one thing, see wire.Greet.
type (
	hello struct { // the client's
		Protocol int    `json:"protocol"`
		Module   string `json:"module"`
		Secret   string `json:"secret"`
	}
	welcome struct { // the server's
		Protocol int    `json:"protocol"`
		Module   string `json:"module"`
		Refused  string `json:"refused,omitempty"` // why there is no connection
	}
)

const (
	helloTime    = 5 * time.Second
	frameMost    = nodefiles.MaxSize + 16<<20 // bytes: a file, or templates, environments and the last lines of logs
	requestsMost = 1024                       // in progress at a time, from one client
	peersMost    = 512
)

// Methods that a client calls.
const (
	methodLease     = "lease"
	methodWithdraw  = "withdraw"
	methodState     = "state"
	methodWait      = "wait"
	methodAct       = "act"
	methodHealth    = "health"
	methodRestartAs = "restart as"
	methodFailpoint = "failpoint"
	methodHits      = "failpoint hits"
	methodClock     = "clock"
	methodExec      = "exec"
	methodReadFile  = "read file"
	methodWriteFile = "write file"
	methodEnd       = "end"
	methodRelease   = "release"
	methodClusters  = "clusters"
	methodDown      = "down"
)

// methodWaiting is called by the server.
const methodWaiting = "waiting"

// The requests. Lease is a number that the client has given the lease.
type (
	leaseRequest struct {
		Lease uint64
		Ask   Ask
	}
	nodeRequest struct {
		Lease  uint64
		Node   int
		Action Action
	}
	healthRequest struct {
		Lease uint64
		Nodes []int // all if nil
	}
	restartRequest struct {
		Lease uint64
		Node  int
		As    As
	}
	failpointRequest struct {
		Lease       uint64
		Node        int
		Name, Terms string
	}
	clockRequest struct {
		Lease   uint64
		Request clock.Request
	}
	execRequest struct {
		Lease uint64
		Node  int
		Argv  []string
	}
	fileRequest struct { // its error crosses as that of the handler, so that errors.Is works
		Lease uint64
		Node  int
		Name  string
		Data  []byte
		Perm  fs.FileMode
	}
	downRequest struct {
		Clusters []string // all if nil
		Force    bool
	}
	waiting struct {
		Lease  uint64
		Reason string
	}
)

// The answers.
type (
	leaseAnswer struct {
		Info  Info
		Fault *fault
	}
	stateAnswer struct {
		State State
		Fault *fault
	}
	waitAnswer struct {
		Exit  diagnostics.Exit
		Fault *fault
	}
	restartAnswer struct {
		State  State
		Inputs []string
		Fault  *fault
	}
	clockAnswer struct {
		Status clock.Status
		Fault  *fault
	}
	execAnswer struct {
		Output program.Output
		Fault  *fault
	}
	healthAnswer struct {
		Nodes []*fault // nil: healthy
		Fault *fault
	}
	reportAnswer struct {
		Problems []problem
		Left     []string
	}
	downAnswer struct {
		Ended []Ended
	}
	problem struct {
		Node      string
		Diagnosis []byte // JSON
		Fails     bool
	}
)

// An offer is a cluster as whoever looks for one wants to know it.
type offer struct {
	Info  Info
	Sizes map[string]int // of its groups, by name
	Shape string
}

// A fault is an error on its way. What can be diagnosed has been, where the
// evidence is.
type fault struct {
	Text      string
	Diagnosis []byte     // JSON
	Lost      *LostError // what else is known if the error is one
}

func faultOf(err error) *fault {
	if err == nil {
		return nil
	}
	f := &fault{Text: err.Error()}
	f.Lost, _ = errors.AsType[*LostError](err)
	d, told := errors.AsType[*diagnostics.Diagnosis](err)
	if e, ok := errors.AsType[*engine.Error](err); ok && !told {
		failure := e.Failure
		diagnostics.Gather(context.Background(), &failure)
		d = diagnostics.Diagnose(failure)
	}
	if d != nil {
		f.Diagnosis = diagnosisJSON(d)
	}
	return f
}

func (f *fault) err() error {
	if f == nil {
		return nil
	}
	d := diagnosisOf(f.Diagnosis)
	switch {
	case f.Lost != nil:
		f.Lost.Diagnosis = d
		return f.Lost
	case d != nil:
		return d
	}
	return errors.New(f.Text)
}

func diagnosisJSON(d *diagnostics.Diagnosis) []byte {
	b, err := json.Marshal(d)
	if err != nil {
		panic(err) // strings and numbers: cannot happen
	}
	return b
}

func diagnosisOf(b []byte) *diagnostics.Diagnosis {
	if len(b) == 0 {
		return nil
	}
	d := new(diagnostics.Diagnosis)
	if err := json.Unmarshal(b, d); err != nil {
		return nil
	}
	return d
}

func answerOf(r Report) reportAnswer {
	a := reportAnswer{Left: r.Left}
	for _, p := range r.Problems {
		a.Problems = append(a.Problems, problem{p.Node, diagnosisJSON(p.Diagnosis), p.Fails})
	}
	return a
}

func (a reportAnswer) report() Report {
	r := Report{Left: a.Left}
	for _, p := range a.Problems {
		d := diagnosisOf(p.Diagnosis)
		if d == nil {
			d = diagnostics.Diagnose(diagnostics.Failure{Phase: diagnostics.PhaseStop, Op: "read what went wrong on " + p.Node, Node: p.Node})
		}
		r.Problems = append(r.Problems, Problem{Node: p.Node, Diagnosis: d, Fails: p.Fails})
	}
	return r
}
