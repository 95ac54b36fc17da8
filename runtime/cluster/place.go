package cluster

import (
	"context"
	"errors"

	"github.com/distkit/dist/internal/nettrace"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/engine/away"
	"github.com/distkit/dist/runtime/network"
	"github.com/distkit/dist/runtime/network/backend"
	"github.com/distkit/dist/runtime/network/links"
	"github.com/distkit/dist/runtime/program"
	"github.com/distkit/dist/runtime/volume"
)

// A place is where the nodes of a cluster are: their addresses, and the network between them.
type place struct {
	addrs      *network.Lease    // on this machine
	containers *containerNetwork // nil if no node is a container
	away       *away.Network     // nil if the nodes are on this machine
	network    *backend.Network  // nil if its nodes are reached as they are
	linked     error             // why they are, though somebody may want to inject network faults
	disks      error             // why its nodes have none of their own, if they were to have some
}

// settleDown finds the place for the nodes of the cluster.
func (c *cluster) settleDown(ctx context.Context, built []*program.Executable) (p place, err error) {
	a := &c.ask
	alloc, err := c.k.allocator(a.Network)
	if err != nil {
		return place{}, err
	}
	derived, err := a.derivedPorts()
	if err != nil {
		return place{}, prepareError("choose ports", "", err)
	}
	lease := func(nodes int, ports []string) (*network.Lease, error) {
		l, err := alloc.LeaseDerived(nodes, ports, derived)
		if err != nil {
			return nil, engine.Unaddressed(prepareError("find free addresses", "", err), a.Network.Range)
		}
		return l, nil
	}
	defer func() {
		if err != nil {
			p.leave()
			p = place{}
		}
	}()
	size, ports, linked := a.Size(), a.ports(), a.linked() || a.Engine != ""
	if a.containers() > 0 {
		if a.Engine != "" {
			return p, prepareError("start a container", "", errors.New(`an image runs on this machine only, not in the pods of engine = "kubernetes"`))
		}
		if p.containers, err = c.k.Containers.join(ctx, a, built, lease); err != nil {
			return p, err
		}
		ports = append(ports, p.containers.exposed...)
		linked = len(ports) > 0 && (a.Faults || p.containers.needsLinks())
	}
	wanted := size
	if linked {
		wanted *= 2 // one that others dial, one that the node binds
	}
	if p.addrs, err = p.containers.leaseApart(wanted, ports, lease); err != nil {
		return p, err
	}
	if a.Disks {
		p.disks = volume.Try() // without, the cluster is as any other, and faults of disks are refused
	}
	addrs := p.addrs
	nodes := backend.Nodes{
		Count: size, Ports: ports, PIDs: c.pids, HostPorts: a.Network.HostPorts,
		Addr: addrs.Addr, Behind: func(i int, port string) string { return addrs.Addr(size+i, port) },
	}
	switch {
	case a.Engine != "":
		p.disks = errors.New("nodes in pods have no disks that can fail: set engine = \"process\" in [cluster]")
		p.away, err = c.k.pods.join(ctx, c, away.Nodes{Cluster: c.id, Count: size, Ports: nodes.Ports, Addr: nodes.Addr, Behind: nodes.Behind, HostPorts: nodes.HostPorts})
		if err == nil {
			p.network = backend.Of(p.away, nodes)
		}
	case p.containers != nil:
		if linked {
			if err := p.containers.describe(&nodes, derived); err != nil {
				return p, engine.Unaddressed(prepareError("find free ports for links to containers", "", err), a.Network.Range)
			}
			if err := p.link(a, nodes); err != nil {
				return p, err
			}
		}
		err = p.containers.wire(ctx, a, p.network, nodes)
	case linked:
		err = p.link(a, nodes)
	}
	return p, err
}

// link makes the network between the nodes. Where there can be none and the nodes can do without,
// the cluster is as any other, and network faults are refused.
func (p *place) link(a *Ask, nodes backend.Nodes) (err error) {
	by := a.Network.Faults
	if !a.Faults { // it is there for containers, which need links
		by = links.Backend
	}
	p.network, err = backend.New(by, nodes)
	if errors.As(err, new(*network.Unsupported)) && !p.containers.needsLinks() {
		p.linked = err
	} else if err != nil {
		return prepareError("make the network between the nodes", "", err)
	}
	return nil
}

// addr is the address by which others reach a port of a node.
func (p *place) addr(node int, port string) string {
	switch {
	case p.network == nil:
		return p.listen(node, port)
	case p.containers != nil && p.containers.gateway != nil:
		return p.containers.gateway.Addr(node, port)
	}
	return p.addrs.Addr(node, port)
}

// listen is the address that a node itself binds. It differs from the address that others dial
// if a link listens there.
func (p *place) listen(node int, port string) string {
	switch {
	case p.containers.has(node):
		return p.containers.listen(node, port).String()
	case p.network != nil:
		return p.network.Listen(node, port)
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
	if p.network == nil || p.containers.has(node) {
		return attachment{}
	}
	l, ok := p.network.Faults.(*links.Network)
	if !ok {
		return attachment{}
	}
	return attachment{l, node, nettrace.Enabled(c.ask.Network.Trace)}
}

// leave gives back what the nodes, which have ended, had.
func (p *place) leave() {
	if p.network != nil {
		p.network.Close()
	}
	if p.containers != nil {
		p.containers.leave()
	}
	if p.addrs != nil {
		p.addrs.Release()
	}
}

func (a attachment) prepare() (trace func(func())) {
	if a.links == nil {
		return nil
	}
	if launch := a.links.Prepare(a.node); a.traced {
		return launch
	}
	return nil
}
