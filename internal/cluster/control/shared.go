package control

import "github.com/distkit/dist/internal/cluster/lease"

// This file is about shared and reused clusters, whose processes serve one lease after the other. Each lease has a hub of its own, so that no
// barrier, emitted value or log entry passes from one test to the next. A hub has to be replaced before it is closed: served functions
// that wait at its barriers then go on waiting at those of the next.

// Successor returns the hub for the next lease of the nodes, with the services that they are running.
func (h *Hub) Successor(r *lease.Request) *Hub { return h.handOver(h.Renew(r)) }

// Renew returns the hub for the next lease of the nodes, whose services have ended.
func (h *Hub) Renew(r *lease.Request) *Hub {
	config := h.config
	config.Who, config.Test, config.Say = r.Who, r.Test, r.Binary.Say
	return NewHub(config)
}

// Interim returns the hub for the time until the next lease, in which served functions still meet at barriers.
func (h *Hub) Interim() *Hub {
	config := h.config
	config.Say = nil
	next := h.handOver(NewHub(config))
	next.isInterim = true
	return next
}

// handOver tells a new hub of the services of h, and returns it.
func (h *Hub) handOver(next *Hub) *Hub {
	for i, e := range h.endpoints {
		next.endpoints[i].services = e.served()
	}
	return next
}
