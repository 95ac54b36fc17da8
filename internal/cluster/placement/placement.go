package placement

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/podnode"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/backend"
	"github.com/distkit/dist/internal/cluster/network/links"
)

// A Placement has the addresses and the network of one cluster. Nodes are numbered over all groups.
type Placement struct {
	Engine engine.Engine // runs the nodes that are not containers

	request    *lease.Request
	addrs      *network.Lease    // on this machine
	containers *containerNetwork // nil if no node is a container
	pods       *podnode.Network  // nil if the nodes are on this machine
	simulated  []Simulator       // by node; nil outside a simulation
	podEnv     func([]string) []string
	network    *backend.Network // nil if nodes are reached directly
	noNetwork  error            // why network is nil although faults were requested
	lease      leaser

	mu    sync.Mutex
	later []*network.Lease // the addresses that nodes have moved to
}

// A Cluster describes the cluster to be placed.
type Cluster struct {
	ID      string
	Request *lease.Request
	Built   []*program.Executable // by group
	PIDs    func() []int          // of the nodes' processes at the time; 0 for a node that is down
}

// Place allocates addresses for a cluster, and creates its network. The caller has to close the result.
func (h *Host) Place(ctx context.Context, c Cluster) (*Placement, error) {
	p := &Placement{Engine: h.Engine, request: c.Request, simulated: simulatedNodes(h.Engine, c.Request)}
	if err := p.connect(ctx, h, c); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// A leaser leases addresses on this machine.
type leaser func(nodes int, ports []string) (*network.Lease, error)

func (p *Placement) connect(ctx context.Context, h *Host, c Cluster) error {
	r := c.Request
	alloc, err := h.Allocator(r.Network)
	if err != nil {
		return err
	}
	derived, err := derivedPorts(r.Groups)
	if err != nil {
		return clustererr.Prepare("choose ports", "", err)
	}
	p.lease = func(nodes int, ports []string) (*network.Lease, error) {
		l, err := alloc.LeaseDerived(nodes, ports, derived)
		if err != nil {
			return nil, engine.Unaddressed(clustererr.Prepare("find free addresses", "", err), r.Network.Range)
		}
		return l, nil
	}
	size, ports, linked := r.Size(), r.Ports(), r.Linked() || r.Pods != nil
	if r.Containers() > 0 {
		if r.Pods != nil {
			return clustererr.Prepare("start a container", "", errors.New(`an image runs on this machine only, not in the pods of engine = "kubernetes"`))
		}
		if p.containers, err = joinContainers(ctx, h.Containers, r, c.Built, p.lease); err != nil {
			return err
		}
		ports = append(ports, p.containers.exposed...)
		linked = len(ports) > 0 && (r.Faults || p.containers.needsLinks())
	}
	count := size
	if linked {
		count *= 2 // an address that others dial, and one that the node binds
	}
	if p.addrs, err = p.containers.leaseApart(count, ports, p.lease); err != nil {
		return err
	}
	addrs := p.addrs
	nodes := backend.Nodes{
		Count: size, Ports: ports, PIDs: c.PIDs, HostPorts: r.Network.HostPorts,
		Addr: addrs.Addr, Behind: func(i int, port string) string { return addrs.Addr(size+i, port) },
	}
	switch {
	case r.Pods != nil:
		if p.pods, err = h.pods.join(ctx, c.ID, r, nodes); err != nil {
			return err
		}
		p.Engine, p.network = h.pods.engine, backend.Of(p.pods, nodes)
		p.podEnv = func(env []string) []string { return PodEnvironment(env, r.Pods.PassEnv) }
	case p.containers != nil:
		if linked {
			p.containers.describe(&nodes)
			if err := p.link(nodes); err != nil {
				return err
			}
		}
		return p.containers.wire(ctx, r, p.network, nodes)
	case p.simulated != nil:
		p.connectSimulated(nodes, linked)
	case linked:
		return p.link(nodes)
	}
	return nil
}

// derivedPorts returns the derived ports of all groups. Ports with the same name have the same number in all groups, so groups
// must not derive them differently.
func derivedPorts(groups []lease.Group) (map[string]network.DerivedPort, error) {
	all := make(map[string]network.DerivedPort)
	for _, g := range groups {
		if g.Program == nil {
			continue
		}
		for name, d := range g.Program.DerivedPorts {
			if other, ok := all[name]; ok && other != network.DerivedPort(d) {
				return nil, fmt.Errorf("program %s derives port %s differently from another program of the cluster: rename the port in one of them", g.Program.Name, name)
			}
			all[name] = network.DerivedPort(d)
		}
	}
	return all, nil
}

// link creates the network between the nodes. If this machine does not support it and the nodes do not need it, the cluster
// still starts, and network faults are refused.
func (p *Placement) link(nodes backend.Nodes) (err error) {
	by := p.request.Network.Faults
	if !p.request.Faults { // the network exists only for containers, which need links
		by = links.Backend
	}
	p.network, err = backend.New(by, nodes)
	if errors.As(err, new(*network.Unsupported)) && !p.containers.needsLinks() {
		p.noNetwork = err
	} else if err != nil {
		return clustererr.Prepare("make the network between the nodes", "", err)
	}
	return nil
}

// Faults returns the injector of network faults. If it is nil, the error says why it could not be created. Both are nil if
// faults were not requested.
func (p *Placement) Faults() (network.Faults, error) {
	if p.network == nil {
		return nil, p.noNetwork
	}
	return p.network, nil
}

// addr returns the address at which others reach a port of a node.
func (p *Placement) addr(node int, port string) string {
	if p.network == nil {
		return p.listen(node, port)
	}
	return p.addrs.Addr(node, port)
}

// listen returns the address that a node binds. It differs from addr if a link listens there.
func (p *Placement) listen(node int, port string) string {
	switch {
	case p.containers.has(node):
		return p.containers.listen(node, port).String()
	case p.network != nil:
		return p.network.Listen(node, port)
	}
	return p.addrs.Addr(node, port)
}

// Close removes the network, and frees the addresses. All nodes must have exited.
func (p *Placement) Close() {
	if p.network != nil {
		p.network.Close()
	}
	if p.containers != nil {
		p.containers.leave()
	}
	if p.addrs != nil {
		p.addrs.Release()
	}
	for _, l := range p.later {
		l.Release()
	}
}
