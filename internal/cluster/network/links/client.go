package links

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/fault"
)

// ForClient returns a Network without links for nodes that reach each other in another way, so that every connection to its links
// comes from the client. dial connects to an address of a node, by "tcp" or "udp", and returns a *net.TCPConn or a *net.UDPConn.
func ForClient(dial func(ctx context.Context, node int, network, addr string) (net.Conn, error)) (*Network, error) {
	n, err := newNetwork(func(ctx context.Context, node int, network string, _ netip.Addr, to netip.AddrPort) (net.Conn, error) {
		return dial(ctx, node, network, to.String())
	})
	if err == nil {
		n.SetLocal()
	}
	return n, err
}

// expectClient enables the extra work that only faults of the client need, if the client is one end of the pair.
func (n *Network) expectClient(p network.Pair) {
	if n.finder != nil && fault.Target(p).OfClient() {
		n.finder.commands.Store(true)
	}
}

// lately is how long after a node's system call its connection or datagram may reach the proxy.
const lately = 2 * time.Second

// A dial is a socket with which a traced node has recently connected or sent to a proxy. The kernel does not know which process
// owned a closed socket, but each dial accounts for only one closed socket.
type dial struct {
	protocol protocol
	node     int
	at       time.Time
	open     func() bool
	arrived  bool // the proxy has received its connection, or its first datagram
	guessed  bool // that traffic came from a closed socket, which may have belonged to another process
}

// dials holds the dials to one address, by the inode of the socket.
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

// claim reports whether a dial accounts for traffic from a closed socket, and uses it up. If no dial does, doubt says that a dial
// was used up by a guess, so the two senders may have been swapped.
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

var errSenderUnclear = fault.Ineffective(errors.New(`links cannot tell who sent the traffic, so the client's traffic may have bypassed its fault: have the client wait for a reply before it closes its connection, or set faults = "namespaces" in [network]`))

// sender is like whence, for new traffic. Traffic from a socket that is already closed must not escape a fault of the client, nor
// be hit by such a fault if a node has sent it. So it counts as the client's traffic, unless a node's dial accounts for it, or a
// cut between nodes may stop it.
func (n *Network) sender(to int, p protocol, client, server netip.AddrPort, looked func() *look) int {
	return n.senderOf(0, to, p, client, server, looked)
}

// senderOf is sender for a socket whose inode the caller has seen, and which may have been closed since. 0 stands for none.
func (n *Network) senderOf(inode uint32, to int, p protocol, client, server netip.AddrPort, looked func() *look) int {
	if n.finder == nil || !n.finder.commands.Load() {
		return n.whence(to, p, client, server, looked)
	}
	if inode == 0 {
		inode = n.finder.socket(p, client, server)
	}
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
