package commit

import (
	"context"
	"time"

	"github.com/distkit/dist/bench/systems/internal/server"
)

// Progress is how far a store has come with its transactions.
type Progress struct {
	Locks          int
	Overdue        int       // the locks that expired more than LockTTL ago
	Oldest         Timestamp // of the transactions with a lock, or zero
	Fence, Horizon Timestamp
}

// progress answers a test that observes the store.
func (s *store) progress(context.Context, server.None) (Progress, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := Progress{Locks: len(s.shard.Locks), Fence: s.shard.Fence, Horizon: s.shard.Horizon}
	for start := range s.shard.Locks {
		if p.Oldest == 0 || start < p.Oldest {
			p.Oldest = start
		}
		if time.Since(s.expiry[start]) > LockTTL {
			p.Overdue++
		}
	}
	return p, nil
}

// latest answers a test that observes the oracle. It issues no timestamp.
func (o *oracle) latest(context.Context, server.None) (Timestamp, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.last, nil
}
