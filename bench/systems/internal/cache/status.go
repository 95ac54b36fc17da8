package cache

import (
	"context"
	"time"

	"github.com/distkit/dist/bench/systems/internal/server"
)

// Status is what a cache or the store knows of the leases.
type Status struct {
	Keys   int
	Leased bool      // whether Expiry is in the future
	Expiry time.Time // of a cache's lease, or of the last lease that the store would wait for
}

// status answers a test that observes the cache.
func (c *cache) status(context.Context, server.None) (Status, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Status{len(c.entries), time.Now().Before(c.expiry), c.expiry}, nil
}

// status answers a test that observes the store.
func (s *store) status(context.Context, server.None) (Status, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	expiry := s.graceEnd
	for _, held := range s.sessions {
		if held.expiry.After(expiry) {
			expiry = held.expiry
		}
	}
	return Status{len(s.data), time.Now().Before(expiry), expiry}, nil
}
