package namespaces

import (
	"errors"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/network"
)

// A request is what the switch is asked for, one at a time.
type request struct {
	Op   string
	Node int `json:",omitempty"`

	Addrs   []netip.Addr `json:",omitempty"` // opSetUp: of the nodes,
	Bridged bool         `json:",omitempty"` // as on a kernel without macvlan

	Path string   `json:",omitempty"` // opStart: of the executable,
	Args []string `json:",omitempty"` // with its name,
	Dir  string   `json:",omitempty"`
	Env  []string `json:",omitempty"` // and its descriptors

	Mounts bool                `json:",omitempty"` // opStart: in a mount namespace of its own, where it may mount
	User   *syscall.Credential `json:",omitempty"` // opStart: to run as

	Type int  `json:",omitempty"` // opSocket, opBound: SOCK_STREAM
	Port int  `json:",omitempty"` // opBound,
	Held bool `json:",omitempty"` // and whether connections are let through by us only

	Shapes []shape `json:",omitempty"` // opShape

	Changes   []change      `json:",omitempty"` // the others
	ProofTime time.Duration `json:",omitempty"` // opCut: for what is to arrive; 0: proofTime
	Ports     []uint16      `json:",omitempty"` // opReset: that nodes listen on
}

// A change is what happens to one direction.
type change struct {
	From, To int
	Cut      bool
}

// A shape is how what one node sends another arrives. Whether the direction is cut
// is another matter.
type shape struct {
	From, To  int
	Condition network.Condition
}

const (
	opSetUp    = "set up"
	opStart    = "start"     // a process in a node's network, as a child of the caller
	opSocket   = "socket"    // made in a node's network
	opBound    = "bind"      // one to a port of 127.0.0.1
	opCut      = "cut"       // directions, or no longer
	opHeld     = "held"      // how many connections between nodes wait for an acknowledgement,
	opWaiting  = "waiting"   // and how many of them still do so
	opReset    = "reset"     // the connections between nodes
	opTryNetem = "try netem" // whether anything can be shaped
	opShape    = "shape"     // what is sent in directions
	opUnder    = "under"     // in how many of them something is under way that was sent before
	opUnshape  = "unshape"   // directions, at once
)

// A reply is the switch's answer.
type reply struct {
	PID   int    `json:",omitempty"`
	Count int    `json:",omitempty"`
	Errno int    `json:",omitempty"`
	Err   string `json:",omitempty"`
}

func (r *reply) fail(err error) {
	r.Err = err.Error()
	if errno := unix.Errno(0); errors.As(err, &errno) {
		r.Errno = int(errno)
	}
}

// err is the error as this side has it: the text of the switch, and what
// errors.Is can tell of it.
func (r *reply) err() error {
	if r.Err == "" {
		return nil
	}
	if errno := unix.Errno(r.Errno); errno != 0 {
		if r.Err == errno.Error() {
			return errno
		}
		return remoteError{r.Err, errno}
	}
	return errors.New(r.Err)
}

type remoteError struct {
	text  string
	errno unix.Errno
}

func (e remoteError) Error() string { return e.text }
func (e remoteError) Unwrap() error { return e.errno }
