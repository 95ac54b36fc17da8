package links

import (
	"context"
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

// noteDial is told that a node connects or sends to an address, and reports whether that is a proxy's.
func (n *Network) noteDial(addr netip.AddrPort) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.fronts[addr] {
		n.dialled[addr] = time.Now()
	}
	return n.fronts[addr]
}

// sender is whence for new traffic. What comes from a socket that is closed already must not
// escape a fault of the client, nor meet it if a node has sent it. So it is the client's unless a
// node was seen dialling that address lately, or a cut between nodes may apply.
func (n *Network) sender(to int, p protocol, client, server netip.AddrPort, looked func() *look) int {
	from := n.whence(to, p, client, server, looked)
	if from != unknown || !n.finder.commands.Load() {
		return from
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if up, down := n.between(unknown, to); up.Cut || down.Cut || time.Since(n.dialled[server]) < lately {
		return unknown
	}
	return outside
}
