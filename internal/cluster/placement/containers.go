package placement

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine/external"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/backend"
	"github.com/distkit/dist/internal/cluster/network/links"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/sys/sockets"
)

// A containerNetwork is the part of a cluster's placement that its containers are in.
//
// Without links, the test and the nodes dial a container at the container's own address. With links, a container has the same
// two loopback addresses that a process would have, and the engine relays between these addresses and the container's network
// namespace. So Addr means the same to the test and to every node, even if this machine and the containers cannot reach each
// other.
type containerNetwork struct {
	engine  *external.Engine
	joined  external.Network
	nodes   []container // by index over all groups
	exposed []string    // made-up names for ports that images expose and programs do not declare
	relayed bool
}

// A container is a node in a containerNetwork. Its addr is zero if the node is a process.
type container struct {
	names   []string
	addr    netip.Addr
	ports   []string
	numbers map[string]int // the port numbers that it binds, by port name
}

// joinContainers makes the network for the containers of a cluster.
func joinContainers(ctx context.Context, e *external.Engine, r *lease.Request, built []*program.Executable, lease leaser) (*containerNetwork, error) {
	chosen, err := lease(1, r.Ports()) // only for the numbers, which respect derived ports
	if err != nil {
		return nil, err
	}
	defer chosen.Release()
	joined, err := e.Join(ctx, r.Containers())
	if err != nil {
		return nil, err
	}
	n := &containerNetwork{engine: e, joined: joined}
	if len(joined.Nodes) != r.Containers() {
		n.leave()
		return nil, clustererr.Prepare("make a network for containers", "", errors.New("the engine has answered with too few addresses"))
	}
	for i, g := range r.Groups {
		c := container{ports: g.Ports}
		if g.Program != nil && g.Program.Image != "" {
			c.numbers = portNumbers(g, built[i], chosen)
			if r.Faults && r.Containers() > 1 {
				n.expose(&c, built[i].Ports)
			}
		}
		for index := range g.Nodes {
			if c.names = []string{nodeproto.NodeName(g.Name, index)}; g.Name != "" {
				c.names = append(c.names, g.Name)
			}
			if c.numbers != nil {
				c.addr, _ = netip.ParseAddr(joined.Nodes[0])
				joined.Nodes = joined.Nodes[1:]
			}
			n.nodes = append(n.nodes, c)
		}
	}
	return n, nil
}

// portNumbers returns the numbers of a container's ports. Every number is free inside a container, so the program can listen on
// its usual ports: the ports given in distributed.toml, or the only port that its image exposes.
func portNumbers(g lease.Group, built *program.Executable, chosen *network.Lease) map[string]int {
	numbers := make(map[string]int)
	for _, port := range g.Ports {
		switch {
		case g.Program.Numbers != nil:
			numbers[port] = g.Program.Numbers[port]
		case len(g.Ports) == 1 && len(built.Ports) == 1:
			numbers[port] = built.Ports[0]
		default:
			numbers[port] = int(netip.MustParseAddrPort(chosen.Addr(0, port)).Port())
		}
	}
	return numbers
}

// expose adds the ports that an image exposes to the ports that its program declares. Other containers dial these ports by host
// name, so they need links too.
func (n *containerNetwork) expose(c *container, numbers []int) {
	for _, number := range numbers {
		if slices.Contains(slices.Collect(maps.Values(c.numbers)), number) {
			continue
		}
		name := fmt.Sprintf("%d/tcp", number) // not a valid port name, so it cannot clash
		c.ports, c.numbers[name] = append(slices.Clip(c.ports), name), number
		if !slices.Contains(n.exposed, name) {
			n.exposed = append(n.exposed, name)
		}
	}
}

// has reports whether a node is a container. n may be nil.
func (n *containerNetwork) has(node int) bool { return n != nil && n.nodes[node].addr.IsValid() }

// needsLinks reports whether some node would be unreachable without links. n may be nil.
func (n *containerNetwork) needsLinks() bool {
	return n != nil && (n.joined.Remote || len(n.joined.Nodes) < len(n.nodes))
}

// listen is the address that a container binds for a port.
func (n *containerNetwork) listen(node int, port string) netip.AddrPort {
	number, ok := n.nodes[node].numbers[port]
	if !ok {
		number = 1 // a port of another group: it is never dialed, and nothing listens there
	}
	return netip.AddrPortFrom(n.nodes[node].addr, uint16(number))
}

// leaseApart leases addresses whose port numbers no container binds, because a container's relay listens on these addresses and
// the program may listen on all interfaces. n may be nil.
func (n *containerNetwork) leaseApart(nodes int, ports []string, lease leaser) (*network.Lease, error) {
	if n == nil {
		return lease(nodes, ports)
	}
	bound := make(map[int]bool)
	for _, c := range n.nodes {
		for _, number := range c.numbers {
			bound[number] = true
		}
	}
	for try := 1; ; try++ {
		l, err := lease(nodes, ports)
		if err != nil {
			return nil, err
		}
		clash := false
		for node := range n.nodes {
			for _, port := range ports {
				clash = clash || bound[int(netip.MustParseAddrPort(l.Addr(node, port)).Port())]
			}
		}
		if !clash || try > len(bound) { // if the range is too small, give up: the start will report the address in use
			return l, nil
		}
		l.Release()
	}
}

// source returns the address that a container's relayed connections come from. Links identify the container by this address.
func (n *containerNetwork) source(node int, nodes backend.Nodes) netip.Addr {
	if behind := netip.MustParseAddrPort(nodes.Behind(node, nodes.Ports[0])).Addr(); behind != netip.AddrFrom4([4]byte{127, 0, 0, 1}) {
		return behind
	}
	return netip.AddrFrom4([4]byte{127, 1, byte(node >> 8), byte(node)}) // all nodes share one address
}

// describe tells links about the containers among their nodes.
func (n *containerNetwork) describe(nodes *backend.Nodes) {
	nodes.Hosts = make(map[netip.Addr]int)
	for i, c := range n.nodes {
		if n.has(i) {
			nodes.Hosts[c.addr], nodes.Hosts[n.source(i, *nodes)] = i, i
		}
	}
}

// wire configures the engine to resolve the nodes' names inside the containers, and to relay to links if there are any.
func (n *containerNetwork) wire(ctx context.Context, r *lease.Request, linked *backend.Network, nodes backend.Nodes) error {
	n.relayed = linked != nil
	w := external.Wiring{Relayed: n.relayed, Faults: n.relayed && r.Faults}
	ends := make(map[netip.AddrPort]netip.AddrPort)
	for i, c := range n.nodes {
		h := external.Host{Names: c.names, Addr: c.addr}
		for _, name := range c.ports {
			if !n.relayed {
				break
			}
			port := external.Port{Addr: netip.MustParseAddrPort(nodes.Addr(i, name)), Behind: netip.MustParseAddrPort(nodes.Behind(i, name))}
			if n.has(i) {
				ends[port.Behind] = n.listen(i, name)
				port.Number = ends[port.Behind].Port()
			}
			h.Ports = append(h.Ports, port)
		}
		if n.relayed {
			h.Source = n.source(i, nodes)
		}
		w.Hosts = append(w.Hosts, h)
	}
	if n.relayed {
		linked.Faults.(*links.Network).Relayed(ends, func(node int) []sockets.Entry { return n.engine.Sockets(n.nodes[node].addr) })
	}
	return n.engine.Wire(ctx, w)
}

func (n *containerNetwork) leave() { n.engine.Leave(n.joined) }
