package control

import (
	"context"
	"sync"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
)

// This file is about shared clusters, whose processes serve one lease after the other. Each lease has a hub of its own, so that no
// barrier, emitted value or log entry passes from one test to the next.

// Successor returns the hub for the next lease of the nodes, with the services that they are running.
func (h *Hub) Successor(who string, say func(node string, w nodeproto.Words) error) *Hub {
	config := h.config
	config.Who, config.Say = who, say
	next := NewHub(config)
	for i, e := range h.endpoints {
		next.endpoints[i].services = e.served()
	}
	return next
}

// Following returns a handler for the requests of one process of a node, which passes them to the hub of the current lease.
func Following(current func() *Hub, node int) wire.Handler {
	var mu sync.Mutex
	var hub *Hub
	var handler wire.Handler
	return func(ctx context.Context, method string, body []byte) ([]byte, error) {
		mu.Lock()
		if now := current(); now != hub {
			hub, handler = now, now.Handler(node)
		}
		handle := handler
		mu.Unlock()
		return handle(ctx, method, body)
	}
}
