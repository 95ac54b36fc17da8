//go:build systems

package partition

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/workload"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

func listen(ctx context.Context, m Mux) error {
	ln, err := dist.Self(ctx).Listen("tcp")
	if err != nil {
		return err
	}
	return m.Serve(ln)
}

func serveController(ctx context.Context, session time.Duration) error {
	return listen(ctx, NewController(ctx, dist.Self(ctx).Dir(), session))
}

func serveBroker(ctx context.Context, session time.Duration) error {
	self := dist.Self(ctx)
	return listen(ctx, NewBroker(ctx, self.Dir(), self.Index(), self.Group("ctl").Addrs("tcp")[0], self.Addrs("tcp"), session))
}

// ask makes one call on a connection of its own.
func ask[Out any](ctx context.Context, n *dist.Node, timeout time.Duration, op byte, in any) (Out, error) {
	c := &Conn{Addr: n.Addr("tcp")}
	defer c.Close()
	return call[Out](ctx, c, timeout, op, in)
}

type client struct{ *Conn }

func (c client) Publish(ctx context.Context, key, value string) (uint64, error) {
	end, err := call[uint64](ctx, c.Conn, RequestTimeout, opProduce, Record{Key: key, Value: value})
	if errors.Is(err, ErrNotLeader) {
		err = fmt.Errorf("%w: %w", err, history.ErrNotDone)
	}
	return end, err
}

func (c client) Watch(ctx context.Context, after uint64, emit func(workload.Event)) error {
	for {
		records, err := call[[]Record](ctx, c.Conn, RequestTimeout, opConsume, after)
		if err != nil {
			return err
		}
		for _, r := range records {
			after++
			emit(workload.Event{Position: after, Key: r.Key, Value: r.Value})
		}
	}
}

func (c client) State(ctx context.Context) (uint64, string, error) {
	s, err := call[Status](ctx, c.Conn, RequestTimeout, opStatus, true)
	return uint64(s.Watermark), s.Hash, err
}

func dial(n *dist.Node) (workload.StreamClient, error) {
	return client{&Conn{Addr: n.Addr("tcp")}}, nil
}

// leader returns the broker that claims the latest epoch, or nil.
func leader(ctx context.Context, brokers *dist.Cluster) (found *dist.Node) {
	var wg sync.WaitGroup
	var all [Replicas]Status
	for i, n := range brokers.Nodes() {
		wg.Go(func() { all[i], _ = ask[Status](ctx, n, 100*time.Millisecond, opStatus, false) })
	}
	wg.Wait()
	epoch := 0
	for i, s := range all {
		if s.Leader == i && s.Epoch > epoch {
			found, epoch = brokers.Node(i), s.Epoch
		}
	}
	return found
}

//dist:nodes=1 group=ctl ports=tcp simulate
//dist:nodes=3 group=broker ports=tcp
func TestSearch(t *testing.T) {
	explore.Run(t, func(t *explore.T) { trial(t, func(*dist.Cluster) {}) })
}

// trial is one trial of a search. It calls watch once the servers have started.
func trial(t *explore.T, watch func(*dist.Cluster)) {
	c, session := dist.Require(t), explore.Choose(t, 300*time.Millisecond, 2*time.Second)
	ctl, brokers := c.Group("ctl").Node(0), c.Group("broker")
	dist.Serve(t.Context(), ctl, serveController, session)
	dist.Serve(t.Context(), brokers, serveBroker, session)
	watch(c)
	w := workload.Stream(t, brokers, workload.NoGaps, dial, workload.Timeout(RequestTimeout))
	t.Faults(c,
		explore.Lease(session),
		explore.Role("leader", func(ctx context.Context) (*dist.Node, error) { return leader(ctx, brokers), nil }),
		explore.Action("transfer", func(ctx context.Context, n *dist.Node) error {
			_, err := ask[State](ctx, ctl, time.Second, opTransfer, n.Index())
			return err
		}),
	)
	w.Check()
}
