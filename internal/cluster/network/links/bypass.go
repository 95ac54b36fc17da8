package links

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/fault"
)

// A bypass is traffic from one node to another that no proxy sees.
type bypass struct {
	network.Pair
	addr     netip.AddrPort // the receiver's address
	declared bool           // addr is the listen address of one of the receiver's ports
	datagram bool           // from an unconnected socket

	container bool // addr is a container's own address
	tapped    bool // the traffic escapes a tap, which the namespaces backend does not support
}

func (b *bypass) Error() string {
	what := fmt.Sprintf("node-%d has a connection to node-%d that bypasses the links: it has dialled %v", b.From+1, b.To+1, b.addr)
	if b.datagram {
		what = fmt.Sprintf("node-%d has sent node-%d a datagram that bypasses the links: it went to %v", b.From+1, b.To+1, b.addr)
	}
	if b.container {
		return fmt.Sprintf(`%s, which is the container's own address: have nodes dial node-%d by its Addr or its name, also where they advertise an address to each other`, what, b.To+1)
	}
	otherwise := `, or set faults = "namespaces" in [network]`
	if b.tapped {
		otherwise = ""
	}
	if b.declared {
		return fmt.Sprintf(`%s, which is what node-%d binds (ListenAddr), instead of its Addr: have nodes advertise Addr%s`, what, b.To+1, otherwise)
	}
	return fmt.Sprintf(`%s, which is not a declared port of node-%d: add the port to ports (and to derived_ports, if the program computes it) and have nodes dial its Addr%s`, what, b.To+1, otherwise)
}

func (b *bypass) Unwrap() error { return fault.ErrIneffective }

// bypassed returns the error for a connection that bypasses the links. n.mu is not held.
func (n *Network) bypassed(from, to int, addr netip.AddrPort) *bypass {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, declared := n.behind[addr]
	_, container := n.hosts[addr.Addr()]
	return &bypass{Pair: network.Pair{From: from, To: to}, addr: addr, declared: declared, container: container && !addr.Addr().IsLoopback()}
}

// affects reports whether a proxy would do anything to a protocol's traffic under a condition.
func affects(c network.Condition, p protocol) bool {
	return c.Cut || shaped(c) || p == udp && picksDatagrams(c)
}

// A scope reports whether a fault applies to connections between two nodes.
type scope func(p protocol, a, b int) bool

// scopeOf returns the scope of the faults in any of the maps.
func scopeOf(all ...map[network.Pair]network.Condition) scope {
	return func(p protocol, a, b int) bool {
		return slices.ContainsFunc(all, func(c map[network.Pair]network.Condition) bool {
			return affects(c[network.Pair{From: a, To: b}], p) || affects(c[network.Pair{From: b, To: a}], p)
		})
	}
}

// owners caches the owner of each socket, because finding an owner reads all descriptors of all nodes.
type owners struct {
	mu      sync.Mutex
	pids    []int // the nodes' process IDs for which byInode is valid
	byInode map[uint32]int
}

// maxOwners bounds the cache, from which closed sockets are not removed.
const maxOwners = 1 << 16

// ownerFunc returns a function that finds the owner of a socket. All sockets that it is asked about must exist before its first
// call.
func (n *Network) ownerFunc() func(inode uint32) int {
	o, pids, looked := &n.owners, n.pids(), n.lookOnce()
	return func(inode uint32) int {
		if inode == 0 {
			return unknown
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.byInode == nil || len(o.byInode) > maxOwners || !slices.Equal(pids, o.pids) {
			o.pids, o.byInode = pids, make(map[uint32]int)
		}
		owner, ok := o.byInode[inode]
		if !ok {
			if owner = looked().dialler(inode); owner != unknown {
				o.byInode[inode] = owner
			}
		}
		return owner
	}
}
