package links

import (
	"net/netip"

	"github.com/distkit/dist/runtime/host"
)

// A node that has an address of its own, a container, is in a network namespace of its own, too.
// Its sockets are in the tables of that, which anybody may read.

// past reports a connection from a node with an address of its own that goes past the links to
// another one in the scope of a fault.
func (n *Network) past(faulty scope) error {
	if len(n.hosts) == 0 {
		return nil
	}
	pids := n.pids()
	for _, from := range n.hosts {
		if pids[from] == 0 {
			continue
		}
		for table, p := range map[string]protocol{"tcp": tcp, "tcp6": tcp, "udp": udp, "udp6": udp} {
			listening := make(map[uint16]bool) // so as to blame the end that has dialled
			for s, err := range host.Sockets(pids[from], table) {
				if err != nil {
					break // it has ended, or has no IPv6
				}
				if s.State == "LISTEN" {
					listening[s.Local.Port()] = true
				}
				remote := netip.AddrPortFrom(s.Remote.Addr().Unmap(), s.Remote.Port())
				to, ok := n.behind[remote]
				if !ok && s.State == "ESTABLISHED" && !listening[s.Local.Port()] {
					to, ok = n.hosts[remote.Addr()]
				}
				if ok && faulty(p, from, to) {
					return n.bypassed(from, to, remote)
				}
			}
		}
	}
	return nil
}

// listensForDatagrams reports whether a node with an address of its own has a socket for them at
// an end of its links.
func (n *Network) listensForDatagrams(end netip.AddrPort) bool {
	node, ok := n.hosts[end.Addr()]
	if !ok || n.pids()[node] == 0 {
		return false
	}
	for _, table := range []string{"udp", "udp6"} {
		for s, err := range host.Sockets(n.pids()[node], table) {
			if err != nil {
				break
			}
			if s.Local.Port() == end.Port() {
				return true
			}
		}
	}
	return false
}
