package tenant

import "sync/atomic"

// A Use counts how often the test has asked for what tells one of its nodes from the others. A workload concludes from that
// whether its clients can be talking to the node.
type Use struct {
	// Reached counts the requests for the node's address, index or directory, and the calls of functions on it.
	Reached atomic.Int64
	// Named counts those for its name, which dist makes too.
	Named atomic.Int64

	// These are for an embedded node, and are here because all handles of a node share its Use.
	Server   atomic.Pointer[any] // of its latest start
	HasBegun atomic.Bool         // a closure of Embed has been called
	IsReady  atomic.Bool         // the latest call has succeeded
	IsTaken  atomic.Bool         // Cluster.Spare has returned it
}

// UseOf returns the counters of the node with a name.
func (h *Tenant) UseOf(node string) *Use {
	use, _ := h.uses.LoadOrStore(node, new(Use))
	return use.(*Use)
}
