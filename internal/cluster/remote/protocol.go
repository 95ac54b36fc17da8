// Package remote leases the clusters of a pool to other processes of the same user.
//
// A [Server] lists its pool in the registry, a directory that only the user can access. The server
// holds a lock on its registry file for as long as it runs, and any process that finds an unlocked
// file removes it. A [Finder] asks the owners in the registry which of them has a cluster, and a
// [Client] leases that cluster. A client's leases and pending requests end when its connection
// closes.
//
// The package forwards each [lease.Op] without inspecting it, so a new operation needs no code
// here.
package remote

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/runtime/diagnostics"
)

// protocol is the version of the protocol between a Client and a Server, which may be from different releases. Any change to
// the transmitted types requires a new version; TestProtocol detects such changes.
const protocol = 23

// Before the wire.Conn begins, each side sends one message; see wire.Greet.
type (
	hello struct {
		Protocol int    `json:"protocol"`
		Module   string `json:"module"`
		Secret   string `json:"secret"`
	}
	welcome struct {
		Protocol int    `json:"protocol"`
		Module   string `json:"module"`
		Refused  string `json:"refused,omitempty"` // why there is no connection
	}
)

const (
	helloTimeout = 5 * time.Second
	maxFrame     = nodefiles.MaxSize + 16<<20 // bytes: a file, or templates, environments and the ends of logs
	maxRequests  = 1024                       // in progress at a time, from one client
	maxPeers     = 512
)

// The methods, with their argument and result. A client numbers its leases itself.
const (
	methodAcquire  = "acquire"  // acquireRequest → acquireReply
	methodWithdraw = "withdraw" // the number of a lease that is being waited for → nothing
	methodDo       = "do"       // doRequest → doReply
	methodOffers   = "offers"   // nothing → []pool.Offer
	methodDown     = "down"     // downRequest → []lease.Ended
	methodWaiting  = "waiting"  // waiting → nothing; from the server to the client
)

type (
	acquireRequest struct {
		Lease   uint64
		Request lease.Request
	}
	acquireReply struct {
		Info lease.Info
		Err  *wireError
	}
	doRequest struct {
		Lease uint64
		Op    lease.Op
	}
	doReply struct {
		Reply     lease.Reply
		Diagnoses [][]byte // of the report's problems, as JSON
		Err       *wireError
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

func encodeReply(r lease.Reply, err error) doReply {
	d := doReply{Reply: r, Err: encodeError(err)}
	for _, p := range r.Report.Problems {
		d.Diagnoses = append(d.Diagnoses, encodeDiagnosis(p.Diagnosis))
	}
	return d
}

func (d doReply) decode() (lease.Reply, error) {
	for i := range d.Reply.Report.Problems {
		p := &d.Reply.Report.Problems[i]
		if i < len(d.Diagnoses) {
			p.Diagnosis = decodeDiagnosis(d.Diagnoses[i])
		}
		if p.Diagnosis == nil { // a problem must not get lost
			p.Diagnosis = diagnostics.Diagnose(diagnostics.Failure{Phase: diagnostics.PhaseStop, Op: "read what went wrong on " + p.Node, Node: p.Node})
		}
	}
	return d.Reply, d.Err.decode()
}

// A wireError is the encoded form of an error. It preserves what callers check with errors.Is and errors.As.
type wireError struct {
	Text      string
	Is        []string // the texts of the sentinels that it matches
	Errno     uint64
	Diagnosis []byte // JSON
	Lost      *supervisor.LostError
}

// sentinels are the errors that errors.Is finds on both sides.
var sentinels = []error{
	context.Canceled, context.DeadlineExceeded, errors.ErrUnsupported,
	fs.ErrNotExist, fs.ErrExist, fs.ErrPermission, fs.ErrInvalid,
	lease.ErrOver, lease.ErrNoDisks, nodefiles.ErrTooLarge,
}

func encodeError(err error) *wireError {
	if err == nil {
		return nil
	}
	w := &wireError{Text: err.Error()}
	for _, s := range sentinels {
		if errors.Is(err, s) {
			w.Is = append(w.Is, s.Error())
		}
	}
	errno, _ := errors.AsType[syscall.Errno](err)
	w.Errno = uint64(errno)
	w.Lost, _ = errors.AsType[*supervisor.LostError](err)
	if d, ok := errors.AsType[*diagnostics.Diagnosis](err); ok {
		w.Diagnosis = encodeDiagnosis(d)
	}
	return w
}

func (w *wireError) decode() error {
	if w == nil {
		return nil
	}
	var is []error
	for _, s := range sentinels {
		for _, text := range w.Is {
			if s.Error() == text {
				is = append(is, s)
			}
		}
	}
	if w.Errno != 0 {
		is = append(is, syscall.Errno(w.Errno))
	}
	d := decodeDiagnosis(w.Diagnosis)
	if d != nil && d.Err != nil {
		d.Err = &decodedError{d.Err.Error(), is}
	}
	switch {
	case w.Lost != nil:
		w.Lost.Diagnosis = d
		return w.Lost
	case d != nil:
		return d
	}
	return &decodedError{w.Text, is}
}

// A decodedError has its own text, and matches other errors.
type decodedError struct {
	text string
	is   []error
}

func (e *decodedError) Error() string   { return e.text }
func (e *decodedError) Unwrap() []error { return e.is }

func encodeDiagnosis(d *diagnostics.Diagnosis) []byte {
	b, err := json.Marshal(d)
	if err != nil {
		panic(err) // strings and numbers
	}
	return b
}

// decodeDiagnosis returns nil if there is none, or it cannot be read.
func decodeDiagnosis(b []byte) (d *diagnostics.Diagnosis) {
	if json.Unmarshal(b, &d) != nil {
		return nil
	}
	return d
}
