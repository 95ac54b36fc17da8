// Package inject applies faults. It has three executors: for processes, for the network, and for
// disks. Package fault validates each op and updates the ledger before the op gets here.
package inject

import (
	"fmt"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault"
)

// A Lease is the cluster that ops are executed on.
type Lease struct {
	*lease.Lease
	Config *config.Config
	Shared bool // the cluster is shared with other tests
	// Unprepared is the error of network faults if the cluster has no network for them.
	Unprepared error
	// Adapt, if not nil, adds to a program the arguments and variables that the test gave a node.
	Adapt func(node int, p *config.Program) *config.Program
	// Moved is told the new addresses of a node.
	Moved func(node int, now lease.NodeInfo)
}

// Executors returns an executor for each layer.
func Executors(l Lease) map[fault.Layer]fault.Executor {
	return map[fault.Layer]fault.Executor{
		fault.Process: &failpoints{processes: processes{l}, since: make(map[int]int64)},
		fault.Network: &links{lease: l},
		fault.Clock:   &clocks{lease: l, touched: make(map[int]bool)},
		fault.Disk:    &disks{lease: l},
	}
}

// Nodes describes the nodes of a cluster for package fault.
func Nodes(info lease.Info, programs map[string]*config.Program, inPods bool) []fault.Node {
	nodes := make([]fault.Node, len(info.Nodes))
	for i, n := range info.Nodes {
		nodes[i] = fault.Node{Name: n.Name, Program: n.Program, Group: n.Group, Place: fault.InProcess, HasPorts: len(n.Addr) > 0}
		if n.Embedded { // it declares no ports
			nodes[i].IsEmbedded, nodes[i].HasPorts = true, len(nodes) > 1
		}
		if p := programs[n.Program]; p != nil {
			nodes[i].After = p.After
		}
		switch {
		case inPods:
			nodes[i].Place = fault.InPod
		case n.In != "":
			nodes[i].Place = fault.InContainer
		}
	}
	return nodes
}

// failed names the op in an error.
func failed(c fault.Change, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", c.Do, err)
}
