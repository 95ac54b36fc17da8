package fault

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/nodeset"
)

// An Op is a fault or a repair. Its JSON is part of recordings (docs/reference/events.md), so fields
// can be added but never changed.
type Op struct {
	// ID is unique in a cluster, from 1. Apply chooses one if it is 0.
	ID   int    `json:"id"`
	Kind string `json:"kind"`
	// Nodes has the one node of a process or disk op, or the senders of a link op. For a partition, and a heal without Peers, it
	// has the nodes whose links are affected; empty means all. In a link op, ClientName stands for the test, here and in Peers.
	Nodes []string `json:"nodes,omitempty"`
	// Peers are the receivers of a link op. For an isolation they are the nodes that the isolated node is cut off from, and empty
	// means all.
	Peers []string   `json:"peers,omitempty"`
	Both  bool       `json:"both,omitempty"`  // the links from Peers to Nodes, too
	Sides [][]string `json:"sides,omitempty"` // of a partition
	Sites []string   `json:"sites,omitempty"` // of a preemption; empty means any
	Args  Args       `json:"args,omitzero"`
	// Seed determines the op's random choices. Apply chooses one if it is 0. It is a string in JSON, where many tools round
	// numbers above 2⁵³.
	Seed uint64 `json:"seed,omitempty,string"`
	// Overlay adds the op to the active ops that it would otherwise replace.
	Overlay bool `json:"overlay,omitempty"`
	// Busy applies to a sever of the replies to the client. The resets that end the sever then hit only the connections that have
	// lost a reply.
	Busy bool `json:"busy,omitempty"`
	// Undoes limits a repair to the op with this ID. If that op is not active, the repair does nothing, so a list of ops stays
	// valid when any op is deleted from it.
	Undoes int `json:"undoes,omitempty"`
}

// Undo returns the op that ends an applied network, disk or clock fault or a preemption, and no other.
func (op Op) Undo() Op {
	switch Lookup(op.Kind).Layer {
	case Process:
		return Op{Kind: Release, Nodes: op.Nodes, Undoes: op.ID}
	case Disk:
		return Op{Kind: DiskHeal, Nodes: op.Nodes, Undoes: op.ID}
	case Clock:
		return Op{Kind: ClockHeal, Nodes: op.Nodes, Undoes: op.ID}
	}
	return Op{Kind: Heal, Undoes: op.ID}
}

// IsRepair reports whether the op only ends faults: a heal, or a delay of 0, for example.
func (op Op) IsRepair() bool {
	k := Lookup(op.Kind)
	return k != nil && (k.Hits == "" || k.off != nil && k.off(op.Args))
}

// Lasts reports whether the op stays active until another op ends it.
func (op Op) Lasts() bool {
	k := Lookup(op.Kind)
	return k != nil && k.Band != "" && !op.IsRepair()
}

// Ends reports whether the op ends the active op, on the targets within its scope.
func (op Op) Ends(active Op) bool {
	k := Lookup(op.Kind)
	if k == nil || op.Overlay || op.Undoes != 0 && op.Undoes != active.ID {
		return false
	}
	other := Lookup(active.Kind)
	return other.LifeCycle.Repair == op.Kind || k.ends != nil && k.Layer == other.Layer && k.ends(op, active)
}

// Named returns each node that the op names once, in the order of Nodes, Peers and Sides.
func (op Op) Named() (names []string) {
	if op.Kind == Isolate { // its peers only say which group is meant
		return slices.Clone(op.Nodes)
	}
	seen := make(map[string]bool)
	for _, name := range slices.Concat(op.Nodes, op.Peers, slices.Concat(op.Sides...)) {
		if !seen[name] {
			seen[name] = true
			names = append(names, name)
		}
	}
	return names
}

// Subject names the op's target: "node-1", "node-1 → node-2" or "network".
func (op Op) Subject() string {
	nodes := list(op.Nodes, ", ")
	switch {
	case op.Kind == Isolate:
	case len(op.Peers) > 0 && op.Both:
		return nodes + " ↔ " + list(op.Peers, ", ")
	case len(op.Peers) > 0:
		return nodes + " → " + list(op.Peers, ", ")
	case nodes == "":
		return "network"
	case op.Kind == Partition || op.Kind == Heal:
		return "network of " + nodes
	}
	return nodes
}

func (op Op) sides(separator string) string {
	var texts []string
	for _, side := range op.Sides {
		texts = append(texts, list(side, separator))
	}
	return strings.Join(texts, " | ")
}

// list names a few nodes one by one, and many as ranges: node-1…125.
func list(names []string, separator string) string {
	const most = 8
	if len(names) > most {
		return nodeset.Format(names)
	}
	return strings.Join(names, separator)
}
