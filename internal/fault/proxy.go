package fault

import (
	"net/netip"
	"time"
)

// A Proxy is a network that sees the traffic between nodes: one of links, or a simulated one.
type Proxy interface {
	// Meter returns the meter that counts the hits of faults.
	Meter() *Meter
	// Identify finds out where the open connections come from.
	Identify()
	// Tap installs a tap until remove is called. It fails if a tap is already installed.
	Tap(Tap) (remove func(), err error)
	// Watch is like Tap, for a tap that changes no byte. A simulation has only this kind.
	Watch(Watch) (remove func(), err error)
	// Untapped returns the addresses outside the cluster that the tap's nodes have dialed. It returns an error if they have
	// dialed a node directly, bypassing the links.
	Untapped() ([]netip.AddrPort, error)

	// SetSevered sets the links across which TCP keep-alives fail. Call it after each change of the conditions.
	SetSevered(map[Target]bool)
	// ResetSevered resets the connections of severed links that are about to heal, except those that stay half-open.
	ResetSevered([]Target) error
	// PowerOff discards what a node had sent into blocked links when it lost power, including the ends of its connections,
	// which become half-open. A second call with the same time does no harm.
	PowerOff(node int, at time.Time)
	// HalfOpen returns the number of half-open connections.
	HalfOpen() int
	// ExpireKeepAlives skips the wait for the next probe of the half-open connections that have keep-alives. That wait can last
	// hours, and must not count against a time limit that dist has chosen.
	ExpireKeepAlives()
	// ResetHalfOpen resets all half-open connections.
	ResetHalfOpen()
}

// A Tap observes the TCP connections that Nodes dial, and the client's connections to Nodes.
type Tap struct {
	Nodes []int
	// Open is called for each connection, including those that are already open. It must not use the network. A From below Client
	// stands for a node that has closed its socket before it could be identified.
	// past is all that the connection has carried so far, or nil if that was too much to keep.
	Open func(link Target, c Conn, past []Burst) Filter
	// OpenOther, unless it is nil, is like Open, for the connections that the other nodes dial.
	OpenOther func(link Target, c Conn, past []Burst) Filter
	// Refuses reports whether a dial fails with ECONNREFUSED. It is called only for nodes whose system calls are traced.
	Refuses func(link Target) bool
}

// A Watch is like a Tap, but can only stall a connection, or have it reset.
type Watch struct {
	Nodes []int
	Open  func(link Target, past []Burst) Gate
}

// A Gate sees the bytes of a watched connection before they are passed on, and must not keep them. If it returns a Hold, they wait
// for that, and so does all that follows them. The two directions run concurrently.
type Gate func(Direction, []byte) Hold

// A Hold blocks, and then calls release. Bytes that do not arrive are lost with their connection.
type Hold func(release func(arrives bool))

// A Direction is one of the two byte streams of a connection.
type Direction int

// The directions.
const (
	Requests Direction = iota // from the dialer to the server
	Replies
)

// A Burst is bytes that have gone one way, with none the other way in between.
type Burst struct {
	Direction Direction
	Bytes     []byte
}

// A Filter decides which bytes pass through a tapped connection. It gets the result of one read, which it must not keep, or no
// bytes when that side has closed. The two directions run concurrently.
type Filter func(Direction, []byte) (pass bool)

// A Conn is a tapped connection.
type Conn interface {
	// Send forwards bytes, or closes the direction if there are none. Concurrent writes are not interleaved.
	Send(Direction, []byte)
	// ReadAhead returns the next bytes, or nil if none arrive in time. Only the direction's Filter may call it.
	ReadAhead(d Direction, timeout time.Duration) []byte
	// Abandon resets the dialer's end, and leaves the server's end open until End.
	Abandon()
	// End closes both ends, with a reset or gracefully.
	End(reset bool)
	// Remember leaves a tap's state with the connection, and returns that of the previous tap, or nil. If there is one, the past
	// begins where that tap was removed. Only Open may call it.
	Remember(state any) (previous any)
}

// Proxy returns the cluster's proxy, or an error that says why its nodes do not use a proxy.
func (in *Injector) Proxy() (Proxy, error) { return in.cluster.Proxy() }
