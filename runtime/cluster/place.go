package cluster

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strconv"

	"github.com/distkit/dist/internal/nettrace"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/engine/away"
	"github.com/distkit/dist/runtime/engine/plugin"
	"github.com/distkit/dist/runtime/network"
	"github.com/distkit/dist/runtime/network/backend"
	"github.com/distkit/dist/runtime/network/links"
	"github.com/distkit/dist/runtime/program"
	"github.com/distkit/dist/runtime/volume"
)

// A place is where the nodes of a cluster are: their addresses, and the network between them.
type place struct {
	addrs   *network.Lease   // on this machine, of which containers have only the ports' numbers
	yard    *yard            // nil if no node is a container
	away    *away.Network    // nil if the nodes are on this machine
	network *backend.Network // nil if its nodes are reached as they are
	linked  error            // why they are, though somebody may want to inject network faults
	disks   error            // why its nodes have none of their own, if they were to have some
}

// settleDown finds the place for the nodes of the cluster.
func (c *cluster) settleDown(ctx context.Context, built []*program.Executable) (p place, err error) {
	a := &c.ask
	alloc, err := c.k.allocator(a.Network)
	if err != nil {
		return place{}, err
	}
	size, linked := a.Size(), a.linked() || a.Engine != ""
	wanted := size
	if linked {
		wanted *= 2 // one that others dial, one that the node binds
	}
	derived, err := a.derivedPorts()
	if err != nil {
		return place{}, prepareError("choose ports", "", err)
	}
	if p.addrs, err = alloc.LeaseDerived(wanted, a.ports(), derived); err != nil {
		return place{}, engine.Unaddressed(prepareError("find free addresses", "", err), a.Network.Range)
	}
	defer func() {
		if err != nil {
			p.leave()
			p = place{}
		}
	}()
	if a.Disks {
		p.disks = volume.Try() // without, the cluster is as any other, and faults of disks are refused
	}
	nodes := backend.Nodes{
		Count: size, Ports: a.ports(), PIDs: c.pids, HostPorts: a.Network.HostPorts,
		Addr: p.addrs.Addr, Behind: func(i int, port string) string { return p.addrs.Addr(size+i, port) },
	}
	if a.Engine != "" {
		p.disks = errors.New("nodes in pods have no disks that can fail: set engine = \"process\" in [cluster]")
		if a.containers() > 0 {
			return p, prepareError("start a container", "", errors.New(`an image runs on this machine only, not in the pods of engine = "kubernetes"`))
		}
		p.away, err = c.k.pods.join(ctx, c, away.Nodes{Cluster: c.id, Count: size, Ports: nodes.Ports, Addr: nodes.Addr, Behind: nodes.Behind, HostPorts: nodes.HostPorts})
		if err == nil {
			p.network = backend.Of(p.away, nodes)
		}
		return p, err
	}
	if containers := a.containers(); containers > 0 {
		if p.yard, err = c.k.Containers.yard(ctx, a, built, p.addrs); err != nil {
			return p, err
		}
		if linked = linked || containers < size && len(a.ports()) > 0; linked {
			if err = p.yard.open(size, a.ports(), derived); err != nil {
				return p, engine.Unaddressed(prepareError("find free ports for links to containers", "", err), a.Network.Range)
			}
		}
		nodes.Addr, nodes.Behind, nodes.Hosts = p.yard.addr, p.yard.behind, p.yard.hosts
	}
	if !linked {
		return p, nil
	}
	p.network, err = backend.New(a.Network.Faults, nodes)
	if errors.As(err, new(*network.Unsupported)) && !p.yard.mixed() { // the cluster is as any other, and network faults are refused
		p.linked = err
		if p.yard != nil {
			p.yard.close()
		}
		return p, nil
	}
	if err != nil {
		return p, prepareError("make the network between the nodes", "", err)
	}
	return p, nil
}

// addr is the address by which others reach a port of a node.
func (p *place) addr(node int, port string) string {
	if p.yard != nil {
		return p.yard.addr(node, port)
	}
	return p.addrs.Addr(node, port)
}

// listen is the address that a node itself binds. It differs from the address that others dial
// if a link listens there.
func (p *place) listen(node int, port string) string {
	switch {
	case p.network != nil:
		return p.network.Listen(node, port)
	case p.yard != nil:
		return p.yard.behind(node, port)
	}
	return p.addrs.Addr(node, port)
}

// An attachment is a node's place on the links of its cluster. It is zero for a node that has none,
// or that is not a process of this machine.
type attachment struct {
	links  *links.Network
	node   int
	traced bool
}

func (c *cluster) attachment(node int) attachment {
	p := &c.place
	if p.network == nil || p.yard != nil && p.yard.own[node].IsValid() {
		return attachment{}
	}
	l, ok := p.network.Faults.(*links.Network)
	if !ok {
		return attachment{}
	}
	return attachment{l, node, nettrace.Enabled(c.ask.Network.Trace)}
}

// prepare readies the links for the node's next process, and returns the context to start it with.
func (a attachment) prepare(ctx context.Context) context.Context {
	if a.links == nil {
		return ctx
	}
	if launch := a.links.Prepare(a.node); a.traced {
		return nettrace.With(ctx, launch)
	}
	return ctx
}

// leave gives back what the nodes, which have ended, had.
func (p *place) leave() {
	if p.network != nil {
		p.network.Close()
	}
	if p.yard != nil {
		p.yard.leave()
	}
	if p.addrs != nil {
		p.addrs.Release()
	}
}

// A yard is the part of a cluster's place that containers are in: a network of the run, which
// this machine is in, too. If there are links, they listen at this machine's address there, for
// all nodes, since containers do not reach its loopback addresses. If there are none, each container is
// reached at its own address.
type yard struct {
	engine  *plugin.Engine
	joined  plugin.Network
	gateway netip.Addr
	hosts   map[netip.Addr]int // places of containers, by their addresses
	own     []netip.Addr       // addresses of containers, by place; the zero Addr for other nodes
	numbers []map[string]int   // of the ports of containers, by place
	local   *network.Lease     // what other nodes bind
	links   *network.Lease     // ports at the gateway; nil if there are no links
}

// containers is how many nodes are to be containers.
func (a *Ask) containers() int {
	n := 0
	for _, g := range a.Groups {
		if g.Program != nil && g.Program.Image != "" {
			n += g.Nodes
		}
	}
	return n
}

// yard makes the yard for a cluster.
func (k *Containers) yard(ctx context.Context, a *Ask, built []*program.Executable, local *network.Lease) (*yard, error) {
	joined, err := k.engine.Join(ctx, a.containers())
	if err != nil {
		return nil, err
	}
	y := &yard{engine: k.engine, joined: joined, hosts: make(map[netip.Addr]int), local: local}
	if y.gateway, err = netip.ParseAddr(joined.Gateway); err != nil || len(joined.Nodes) != a.containers() {
		y.leave()
		return nil, prepareError("make a network for containers", "", errors.New("the engine has answered with too few addresses, or none of this machine"))
	}
	next := 0
	for i, g := range a.Groups {
		for range g.Nodes {
			var own netip.Addr
			var numbers map[string]int
			if g.Program != nil && g.Program.Image != "" {
				own, _ = netip.ParseAddr(joined.Nodes[next])
				next++
				y.hosts[own] = len(y.own)
				numbers = g.numbers(built[i], func(port string) string { return local.Addr(len(y.own), port) })
			}
			y.own, y.numbers = append(y.own, own), append(y.numbers, numbers)
		}
	}
	return y, nil
}

// numbers are the numbers of a container's ports. All of them are free there, so that the program
// can listen where it does anyhow: on the ports that distributed.toml says, or on the only one that
// its image does.
func (g *Group) numbers(built *program.Executable, chosen func(port string) string) map[string]int {
	if g.Program.Numbers != nil {
		return g.Program.Numbers
	}
	numbers := make(map[string]int)
	for _, port := range g.Ports {
		if len(g.Ports) == 1 && len(built.Ports) == 1 {
			numbers[port] = built.Ports[0]
			continue
		}
		addr, _ := netip.ParseAddrPort(chosen(port))
		numbers[port] = int(addr.Port())
	}
	return numbers
}

// open finds ports for links.
func (y *yard) open(nodes int, ports []string, derived map[string]network.DerivedPort) (err error) {
	y.links, err = network.At(y.gateway).LeaseDerived(nodes, ports, derived)
	return err
}

func (y *yard) close() {
	y.links.Release()
	y.links = nil
}

// mixed reports whether some nodes are containers and others are not: without links they do not
// reach each other.
func (y *yard) mixed() bool {
	return y != nil && slices.Contains(y.own, netip.Addr{})
}

func (y *yard) addr(node int, port string) string {
	if y.links != nil {
		return y.links.Addr(node, port)
	}
	return y.behind(node, port)
}

func (y *yard) behind(node int, port string) string {
	if !y.own[node].IsValid() {
		return y.local.Addr(node, port)
	}
	number, ok := y.numbers[node][port]
	if !ok {
		number = 1 // of another group: nobody asks for it, and nothing listens there
	}
	return y.own[node].String() + ":" + strconv.Itoa(number)
}

func (y *yard) leave() {
	if y.links != nil {
		y.links.Release()
	}
	y.engine.Leave(y.joined)
}
