package shards

import (
	"cmp"
	"context"

	"github.com/distkit/dist/bench/systems/internal/server"
)

// Status is what a store knows of each shard.
type Status struct {
	State       [Shards]string // the last command, or "absent"
	Epoch, Keys [Shards]int
}

// status answers a test that observes the store.
func (s *store) status(context.Context, server.None) (status Status, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, sh := range s.shards {
		status.State[i], status.Epoch[i], status.Keys[i] = cmp.Or(sh.state, "absent"), sh.epoch, len(sh.Data)
	}
	return status, nil
}
