package fault

import "net/netip"

// A Proxy is what a network of links offers this module, beyond its released methods.
type Proxy struct {
	*Meter
	// Identify finds out where the open connections come from.
	Identify func()
	// Tap installs a tap until remove is called. It fails if there is one already.
	Tap func(Tap) (remove func(), err error)
	// Untapped returns the addresses outside the cluster that the tap's nodes have dialed. The error says that they
	// have dialed a node past the links.
	Untapped func() ([]netip.AddrPort, error)
}

// A Tap sees the TCP connections that some nodes dial, and those of the client to them.
type Tap struct {
	Nodes []int
	// Open is called for each, including those that are open already. It must not use the network. A From below
	// Client stands for a node that has closed its socket before it could be identified.
	Open func(Target, Conn) Filter
}

// A Filter decides what passes a tapped connection. Each method gets the result of one read, which it must not keep,
// or no bytes when that side has closed. The two directions run concurrently.
type Filter interface {
	Request([]byte) (pass bool)
	Reply([]byte) (pass bool)
}

// A Conn is a tapped connection.
type Conn interface {
	// Send passes on what Filter.Request has withheld. That has to withhold all else meanwhile.
	Send([]byte)
	// Abandon resets the dialer's end, and leaves the server's open until End.
	Abandon()
	// End closes both ends, with a reset or in order.
	End(reset bool)
}

// Proxy returns that of the cluster, or why its nodes do not talk through one.
func (in *Injector) Proxy() (Proxy, error) { return in.cluster.Proxy() }
