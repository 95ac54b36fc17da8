package links

import (
	"errors"

	"github.com/distkit/dist/internal/fault"
)

// A protocol is how the kernel counts them.
type protocol uint8

const (
	tcp protocol = 6
	udp protocol = 17
)

// Where a connection or a datagram comes from, besides the index of a node.
const (
	// outside is the test itself, the client.
	outside = fault.Client
	// unknown is a process that had closed the connection before it could be
	// found. It may have been a node.
	unknown = -2
	// foreign is a process that is neither a node nor the test. It may turn out to
	// be a node that has just been started.
	foreign = -3
	// unasked is whoever it is: there is no fault that depends on that.
	unasked = -4
	// command is a foreign process that dist has not started. It is told from the others only
	// once the client has had a fault, and then counts as the client.
	command = -5
)

var errNoSources = errors.New("on this system, dist cannot tell which process a connection comes from")
