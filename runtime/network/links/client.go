package links

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/runtime/network"
)

// ForClient returns a Network without links for nodes that reach each other in another way, so
// that whoever dials its links is the client. dial connects to an address of a node, by "tcp" or
// "udp", and returns a *net.TCPConn or a *net.UDPConn.
func ForClient(dial func(ctx context.Context, node int, network, addr string) (net.Conn, error)) (*Network, error) {
	return newNetwork(func(ctx context.Context, node int, network string, _ netip.Addr, to netip.AddrPort) (net.Conn, error) {
		return dial(ctx, node, network, to.String())
	})
}

// expectClient begins the work that only faults of the client need, if the pair is one of its.
func (n *Network) expectClient(p network.Pair) {
	if n.finder != nil && fault.Target(p).OfClient() {
		n.finder.commands.Store(true)
	}
}

// lately is how long after a node's system call its connection or datagram may reach the proxy.
const lately = 2 * time.Second

// A dial is a socket with which a traced node has lately connected or sent to a proxy. The kernel
// does not know who had a socket that is closed, but each dial accounts for only one of them.
type dial struct {
	protocol protocol
	node     int
	at       time.Time
	open     func() bool
	arrived  bool // the proxy has had its connection, or its first datagram
	guessed  bool // that came from a closed socket, which may have been somebody else's
}

// dials are those to one address, by the inode of the socket.
type dials map[uint32]*dial

// noteDial records that a node connects or sends to a proxy.
func (n *Network) noteDial(front netip.AddrPort, inode uint32, d *dial) {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := n.dialsTo(front)
	if all[inode] == nil {
		all[inode] = d
	}
	all[inode].at = time.Now()
}

// dialsTo returns the recent dials to a proxy. n.mu is held.
func (n *Network) dialsTo(front netip.AddrPort) dials {
	if n.dialled[front] == nil {
		n.dialled[front] = make(dials)
	}
	now := time.Now()
	maps.DeleteFunc(n.dialled[front], func(_ uint32, d *dial) bool { return now.Sub(d.at) > lately })
	return n.dialled[front]
}

// claim reports whether a dial accounts for traffic from a closed socket, and uses it up. If none
// does, doubt says that one was used up by a guess, which may have been the wrong way round.
func (all dials) claim(p protocol) (ok, doubt bool) {
	for _, d := range all {
		if d.protocol != p {
			continue
		}
		if !d.arrived && !d.open() {
			d.arrived, d.guessed = true, true
			return true, false
		}
		doubt = doubt || d.guessed
	}
	return false, doubt
}

var errSenderUnclear = fault.Ineffective(errors.New(`links cannot tell whose traffic was whose, so the client's may have bypassed its fault: wait for a reply before closing, or set faults = "namespaces" in [network]`))

// sender is whence for new traffic. What comes from a socket that is closed already must not
// escape a fault of the client, nor meet it if a node has sent it. So it is the client's unless a
// node's dial accounts for it, or a cut between nodes may stop it.
func (n *Network) sender(to int, p protocol, client, server netip.AddrPort, looked func() *look) int {
	if n.finder == nil || !n.finder.commands.Load() {
		return n.whence(to, p, client, server, looked)
	}
	inode := n.finder.socket(p, client, server)
	n.mu.Lock()
	if d := n.dialled[server][inode]; d != nil && inode != 0 {
		d.arrived = true
		n.mu.Unlock()
		return d.node
	}
	n.mu.Unlock()
	if from := n.whence(to, p, client, server, looked); from != unknown {
		return from
	}

	n.mu.Lock()
	var ofNode, doubt bool
	if inode == 0 {
		ofNode, doubt = n.dialsTo(server).claim(p)
	}
	up, down := n.between(unknown, to)
	requests, _ := n.between(outside, to)
	n.mu.Unlock()
	if ofNode || up.Cut || down.Cut && p == tcp {
		return unknown
	}
	if doubt && affects(requests, p) {
		n.fail(fmt.Sprintf("both the client and a node have sent to node-%d from sockets that they closed at once", to+1), errSenderUnclear)
	}
	return outside
}
