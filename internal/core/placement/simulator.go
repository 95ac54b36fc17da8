package placement

import (
	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/disk/volume"
	"github.com/distkit/dist/internal/engine"
	"github.com/distkit/dist/internal/engine/program"
	"github.com/distkit/dist/internal/network"
	"github.com/distkit/dist/internal/network/backend"
	"github.com/distkit/dist/internal/node/nodeproto"
)

// A Simulator is the engine of a simulated trial. It also stands in for the go command, the links and FUSE.
type Simulator interface {
	engine.Engine
	// Executable returns a program that is linked in, or the test binary for nil.
	Executable(*config.Program) *program.Executable
	// Node returns the engine of one node. Only that starts processes, and has a Disk.
	Node(name string) Simulator
	Disk(dir string) *volume.Volume
	// Network connects the results of Node.
	Network([]Simulator, backend.Nodes) network.Faults
}

// simulatedNodes returns an engine for each node of a request; nil unless e is a Simulator.
func simulatedNodes(e engine.Engine, r *lease.Request) (nodes []Simulator) {
	if s, ok := e.(Simulator); ok {
		for _, g := range r.Groups {
			for i := range g.Nodes {
				nodes = append(nodes, s.Node(nodeproto.NodeName(g.Name, i)))
			}
		}
	}
	return nodes
}
