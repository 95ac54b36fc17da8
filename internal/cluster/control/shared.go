package control

import "github.com/distkit/dist/internal/cluster/lease"

// This file is about shared clusters, whose processes serve one lease after the other. Each lease has a hub of its own, so that no
// barrier, emitted value or log entry passes from one test to the next. A hub has to be replaced before it is closed: served functions
// that wait at its barriers then go on waiting at those of the next.

// Successor returns the hub for the next lease of the nodes, with the services that they are running.
func (h *Hub) Successor(r *lease.Request) *Hub {
	config := h.config
	config.Who, config.Test, config.Say = r.Who, r.Test, r.Binary.Say
	return h.handOver(config)
}

// Interim returns the hub for the time until the next lease, in which served functions still meet at barriers.
func (h *Hub) Interim() *Hub {
	config := h.config
	config.Say = nil
	next := h.handOver(config)
	next.isInterim = true
	return next
}

// handOver returns a new hub that knows the services of h.
func (h *Hub) handOver(c Config) *Hub {
	next := NewHub(c)
	for i, e := range h.endpoints {
		next.endpoints[i].services = e.served()
	}
	return next
}
