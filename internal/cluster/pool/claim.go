package pool

import (
	"context"
	"sync"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/lifecycle"
)

// A claim follows a request from its arrival until its lease ends. It is the [lease.Backend] of that lease.
type claim struct {
	*lease.Request
	key    string // see slot
	queues bool   // it waits for the first cluster of its key, and never starts a second one
	warmUp bool   // it only starts the cluster, and takes no lease
	place

	// These are guarded by the table, while the claim waits to start its cluster.
	interrupt context.CancelFunc
	moved     place // in a slot that has become free meanwhile

	// These are set when the lease begins.
	cluster  *lifecycle.Cluster
	tenancy  *lifecycle.Tenancy
	leave    func(ctx context.Context, keep bool) []lease.Problem // see Pool.leave
	returned sync.Once
}

// A place is a position in the queue of a slot. The zero value is none.
type place struct {
	slot   *slot
	ticket *ticket
}

// Do implements [lease.Backend].
func (c *claim) Do(ctx context.Context, op lease.Op) (r lease.Reply, err error) {
	switch op.Kind {
	case lease.End:
		r.Report = c.tenancy.End(ctx, op.Keep)
	case lease.GiveBack:
		c.returned.Do(func() {
			c.tenancy.End(ctx, op.Keep) // a peer may have skipped that
			keep := op.Keep && (!c.IsReusable() || c.cluster.Clear())
			r.Report.Problems = c.leave(ctx, keep)
			r.Report.Ended = c.tenancy.Exited()
		})
	default:
		return c.tenancy.Do(ctx, op)
	}
	return r, nil
}
