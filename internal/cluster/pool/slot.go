package pool

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/lifecycle"
	"github.com/distkit/dist/internal/cluster/quota"
)

// A slot is a cluster's place in the pool. It keeps its ID, its queue and its quota when a cluster
// that cannot be repaired is replaced.
type slot struct {
	id       string
	key      string        // equal for slots that serve the same requests; "" if it serves only one
	dir      string        // kept short, because it contains Unix sockets
	request  lease.Request // the request that the slot was created for
	recorder *lease.Recorder
	created  time.Time       // when its cluster began to start, or else when it was asked for; guarded by table.mu
	retired  context.Context // done when the slot takes no more requests
	retire   context.CancelFunc
	grant    atomic.Pointer[quota.Grant]
	occupant occupant

	// These are guarded by the table.
	queue     queue
	pinned    bool // it is never evicted
	idleSince time.Time
}

// An occupant is the cluster in a slot, and what is known of it between leases.
type occupant struct {
	cluster      atomic.Pointer[lifecycle.Cluster] // nil before its start, and after its removal
	hung         atomic.Bool                       // its teardown has been given up
	cancelRepair atomic.Pointer[context.CancelFunc]

	// busy, which holds one element, is the lock for starting, resetting or stopping all nodes. It
	// guards the fields below.
	busy      chan struct{}
	fresh     bool  // no test has had it since its directories were emptied
	repairErr error // of the repair after the last lease
	resetErr  error // likewise, of its reset
}

func (o *occupant) lock(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	select {
	case o.busy <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (o *occupant) unlock() { <-o.busy }

// abortRepair cancels the background repair, if there is one.
func (o *occupant) abortRepair() {
	if cancel := o.cancelRepair.Swap(nil); cancel != nil {
		(*cancel)()
	}
}

// until returns a context that also ends when the slot is retired.
func (s *slot) until(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.retired, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

func (s *slot) isRetired() bool { return s.retired.Err() != nil }

// busyWhenIdle reports whether the cluster needs goroutines between leases, and could be replaced by a new cluster without
// losing data that tests rely on.
func (s *slot) busyWhenIdle() bool {
	c := s.occupant.cluster.Load()
	return c != nil && s.key != "" && !s.request.KeepsData() && (s.request.Linked() || s.request.Disks || c.NeedsRepair())
}

func (s *slot) releaseGrant() {
	if g := s.grant.Swap(nil); g != nil {
		g.Release()
	}
}
