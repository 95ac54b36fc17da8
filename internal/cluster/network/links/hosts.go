package links

import (
	"maps"
	"net/netip"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/sys/sockets"
)

// A node that has its own address, which is a container, also has its own network namespace. Its sockets are in the tables of
// that namespace.

// Relayed says that links reach containers through a relay. ends maps each address at which the relay listens for a node to the
// address that the node binds. list returns the sockets of a node's network namespace, which may be on another machine. Call it
// before any fault is set.
func (n *Network) Relayed(ends map[netip.AddrPort]netip.AddrPort, list func(node int) []sockets.Entry) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.relayed, n.list = ends, list
	for outer, inner := range ends {
		n.behind[inner] = n.behind[outer]
	}
}

// socketsOf lists the sockets of a container.
func (n *Network) socketsOf(node int) []sockets.Entry {
	if n.list != nil {
		return n.list(node)
	}
	if pid := n.pids()[node]; pid != 0 {
		return sockets.InNamespace(pid)
	}
	return nil
}

// past returns an error if a node with its own address has a connection that bypasses the links to another node, within the scope
// of a fault.
func (n *Network) past(faulty scope) error {
	nodes := slices.Compact(slices.Sorted(maps.Values(n.hosts)))
	tables := make([][]sockets.Entry, len(nodes))
	var listing sync.WaitGroup // each listing takes milliseconds
	for i, node := range nodes {
		listing.Go(func() { tables[i] = n.socketsOf(node) })
	}
	listing.Wait()
	if err := n.pastBriefly(nodes, tables); err != nil {
		return err
	}
	for i, from := range nodes {
		listening := make(map[uint16]bool) // so as to blame the end that has dialled
		for _, s := range tables[i] {
			p := tcp
			if s.UDP {
				p = udp
			}
			if s.State == "LISTEN" {
				listening[s.Local.Port()] = true
			}
			to, ok := n.behind[s.Remote]
			if !ok && s.State == "ESTABLISHED" && (s.UDP || !listening[s.Local.Port()]) {
				to, ok = n.hosts[s.Remote.Addr()]
			}
			if ok && faulty(p, from, to) {
				return n.bypassed(from, to, s.Remote)
			}
		}
	}
	return nil
}

// pastBriefly returns an error if traffic has arrived at a container directly from another container since the last check, and a
// fault applied to that traffic then. n.setting is held.
func (n *Network) pastBriefly(nodes []int, tables [][]sockets.Entry) (err error) {
	then, counts := n.looked.conditions, n.looked.counts
	n.looked.conditions, n.looked.counts = n.conditions, make(map[sockets.Entry]int)
	for i, to := range nodes {
		for _, s := range tables[i] {
			from, known := n.hosts[s.Remote.Addr()]
			if !known || s.State != sockets.Arrived {
				continue
			}
			count := s.Count
			s.Count = 0
			n.looked.counts[s] = count
			if count > counts[s] && (s.UDP && affects(then[network.Pair{From: from, To: to}], udp) || !s.UDP && scopeOf(then)(tcp, from, to)) {
				b := n.bypassed(from, to, s.Local)
				b.datagram, err = s.UDP, b
			}
		}
	}
	return err
}

// receivesAt reports whether a node has a socket for datagrams at an end of its links.
func (n *Network) receivesAt(end netip.AddrPort) bool {
	if inner, ok := n.relayed[end]; ok { // the relay always has such a socket
		end = inner
	} else if n.finder.bound(udp, end) {
		return true
	}
	node, ok := n.hosts[end.Addr()]
	return ok && slices.ContainsFunc(n.socketsOf(node), func(s sockets.Entry) bool { return s.UDP && s.State != sockets.Arrived && s.Local.Port() == end.Port() })
}
