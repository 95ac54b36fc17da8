package links

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/internal/sys/sockets"
)

// Bypasses are found in two ways: openBypass lists the connections that exist when a fault begins or ends, and observe sees the
// connections that begin in between. Both identify the process at each end, and never guess from a source address: the test and
// its probes dial the same addresses as nodes do.

// openBypass returns an error if two nodes in the scope of a fault are connected directly.
func (n *Network) openBypass(faulty scope) error {
	protocols := []protocol{tcp, udp}
	direct := make(map[protocol][]sockets.Socket)
	for _, p := range protocols {
		all, err := n.finder.diag.List(uint8(p), sockets.Established|sockets.SynSent|sockets.FinWait|sockets.CloseWait, 0)
		if err != nil && p == tcp { // not every kernel reports on UDP
			return fmt.Errorf("check whether any traffic bypasses the links: %w", err)
		}
		direct[p] = slices.DeleteFunc(all, func(s sockets.Socket) bool {
			return s.Inode == 0 || n.isProxy(s.Local) || n.isProxy(s.Remote)
		})
	}
	owner := n.ownerFunc()
	for _, p := range protocols {
		for _, s := range direct[p] {
			from := owner(s.Inode)
			if from < 0 {
				continue
			}
			to := n.peer(p, s, owner)
			if to < 0 || !faulty(p, from, to) {
				continue
			}
			if p == tcp && n.listener(p, s.Local) != 0 { // this is the end that has accepted
				return n.bypassed(to, from, s.Local)
			}
			return n.bypassed(from, to, s.Remote)
		}
	}
	return n.past(faulty)
}

// noteOpenEscapes calls noteEscape for the open connections.
func (n *Network) noteOpenEscapes(t *tap) error {
	all, err := n.finder.diag.List(uint8(tcp), sockets.Established, 0)
	if err != nil {
		return fmt.Errorf("check whether any traffic bypasses the links: %w", err)
	}
	owner := n.ownerFunc()
	for _, s := range all {
		if from := owner(s.Inode); t.covers(from) && !n.isProxy(s.Remote) && n.listener(tcp, s.Local) == 0 {
			n.noteEscape(t, from, n.peer(tcp, s, owner), s.Remote)
		}
	}
	return nil
}

// peer returns the owner of the other end of a socket.
func (n *Network) peer(p protocol, s sockets.Socket, owner func(uint32) int) int {
	if node, ok := n.nodeAt(s.Remote); ok && s.State&(sockets.Established|sockets.SynSent) != 0 {
		return node
	}
	if !isLocal(s.Remote.Addr()) {
		return foreign
	}
	other, _ := n.finder.diag.Lookup(uint8(p), s.Remote, s.Local)
	switch {
	case other.State == sockets.Listen && s.State&(sockets.FinWait|sockets.CloseWait) != 0:
		return unknown // the other end is gone
	case other.State == sockets.Established && other.Inode == 0: // not accepted yet
		return owner(n.listener(p, s.Remote))
	}
	return owner(other.Inode)
}

// listener returns the inode of the socket that takes new traffic to an address, or 0.
func (n *Network) listener(p protocol, addr netip.AddrPort) uint32 {
	if !isLocal(addr.Addr()) { // a wildcard listener would match all the same
		return 0
	}
	s, _ := n.finder.diag.Lookup(uint8(p), addr, netip.AddrPort{})
	return s.Inode
}

// observe checks a system call of a node, and makes the next Set report the call if it bypasses a fault.
func (n *Network) observe(from int, c nettrace.Call) {
	n.mu.Lock()
	conditions, matters := n.conditions, n.observed == nil && n.distinguishes(from)
	tap := n.tap
	n.mu.Unlock()
	if (len(conditions) > 0 || tap != nil) && c.Connects() { // a proxy may soon ask which node owns the socket
		n.finder.note(c.Socket(), from)
	}
	if !matters && !n.finder.commands.Load() {
		return
	}
	for _, addr := range c.Destinations() {
		proxy := n.isProxy(addr)
		if proxy && n.finder.commands.Load() {
			inode := c.Socket()
			n.noteDial(addr, inode, &dial{protocol: protocol(c.Protocol()), node: from, open: func() bool { return c.Socket() == inode }})
		}
		if proxy || !matters && !tap.covers(from) {
			continue
		}
		p := protocol(c.Protocol())
		if p == 0 {
			return
		}
		to, ok := n.nodeAt(addr)
		if !ok {
			to = n.ownerFunc()(n.listener(p, addr))
		}
		if p == tcp && tap.covers(from) {
			n.noteEscape(tap, from, to, addr)
		}
		datagram := p == udp && !c.Connects()
		if affects(conditions[network.Pair{From: from, To: to}], p) || !datagram && scopeOf(conditions)(p, from, to) {
			b := n.bypassed(from, to, addr)
			b.datagram = datagram
			n.mu.Lock()
			n.observed = b
			n.mu.Unlock()
			return
		}
	}
}

// refuses reports whether a system call of a node is a dial that finds no listener, or that the tap refuses.
func (n *Network) refuses(from int, c nettrace.Call) bool {
	isRefused := func(addr netip.AddrPort) bool {
		n.mu.Lock()
		to, ok := n.fronts[addr]
		tap := n.tap
		n.mu.Unlock()
		isTapped := ok && tap.covers(from) && protocol(c.Protocol()) == tcp
		return isTapped && tap.Refuses(fault.Target{From: from, To: to}) || n.findsNobody(from, addr) && protocol(c.Protocol()) == tcp
	}
	return c.Connects() && slices.ContainsFunc(c.Destinations(), isRefused)
}

// nodeAt returns the node that an address is reserved for, whether or not anything listens there.
func (n *Network) nodeAt(addr netip.AddrPort) (node int, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if node, ok = n.behind[addr]; !ok {
		node, ok = n.hosts[addr.Addr()]
	}
	return node, ok
}

func (n *Network) isProxy(addr netip.AddrPort) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, ok := n.fronts[addr]
	return ok
}

// isLocal reports whether an address belongs to this machine.
func isLocal(addr netip.Addr) bool { return addr.IsLoopback() || interfaceAddrs()[addr] }

var interfaceAddrs = sync.OnceValue(func() map[netip.Addr]bool {
	local := make(map[netip.Addr]bool)
	all, _ := net.InterfaceAddrs()
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			local[p.Addr()] = true
		}
	}
	return local
})
