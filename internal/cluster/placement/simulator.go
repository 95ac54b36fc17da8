package placement

import (
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/backend"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/config"
)

// A Simulator is the engine of a simulated trial. It also stands in for the go command, the links and FUSE.
type Simulator interface {
	engine.Engine
	// Executable returns a program that is linked in, or the test binary for nil.
	Executable(*config.Program) *program.Executable
	// Nodes returns an engine for each node of a new cluster. Only those start processes, and have a disk and ports.
	Nodes(names []string) []Simulator
	Disk(dir string) *volume.Volume
	// Declare gives a node a port: the address at which others reach it, and the one that it binds.
	Declare(addr, listen string)
	// Addresses returns the IP addresses of a node.
	Addresses() []string
	// Retire keeps a node from binding any port again that it has had.
	Retire()
	// Network connects the results of Nodes.
	Network([]Simulator) network.Faults
}

// simulatedNodes returns an engine for each node of a request; nil unless e is a Simulator.
func simulatedNodes(e engine.Engine, r *lease.Request) []Simulator {
	s, ok := e.(Simulator)
	if !ok {
		return nil
	}
	var names []string
	for _, g := range r.Groups {
		for i := range g.Nodes {
			names = append(names, nodeproto.NodeName(g.Name, i))
		}
	}
	return s.Nodes(names)
}

// connectSimulated gives simulated nodes their addresses, and a network with faults if they are linked.
func (p *Placement) connectSimulated(nodes backend.Nodes, linked bool) {
	if linked {
		p.network = backend.Of(p.Engine.(Simulator).Network(p.simulated), nodes)
	}
	for i, node := range p.simulated {
		for _, port := range nodes.Ports {
			node.Declare(p.addr(i, port), p.listen(i, port))
		}
	}
}
