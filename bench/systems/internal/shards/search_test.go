//go:build systems

package shards

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

func serveStore(ctx context.Context) error {
	self := dist.Self(ctx)
	return server.Listen(ctx, NewStore(ctx, self.Dir(), self.Index(), self.Addrs("http"), self.Group("ctl").Addrs("http")[0]))
}

func serveController(ctx context.Context, balanceEvery time.Duration) error {
	self := dist.Self(ctx)
	return server.Listen(ctx, NewController(ctx, self.Dir(), self.Group("store").Addrs("http"), balanceEvery))
}

var web = server.NewClient(0)

type client string

func (c client) Get(ctx context.Context, key string) (string, error) {
	r, err := server.Call[Reply](ctx, web, string(c), "/kv", Request{Op: "get", Key: key})
	return r.Value, err
}

func (c client) Put(ctx context.Context, key, value string) error {
	_, err := server.Call[Reply](ctx, web, string(c), "/kv", Request{Op: "put", Key: key, Value: value})
	return err
}

func (c client) CompareAndSwap(ctx context.Context, key, old, value string) (bool, error) {
	r, err := server.Call[Reply](ctx, web, string(c), "/kv", Request{Op: "cas", Key: key, Old: old, Value: value})
	return r.OK, err
}

func dial(n *dist.Node) (workload.RegisterClient, error) { return client(n.Addr("http")), nil }

//dist:nodes=1 group=ctl ports=http simulate
//dist:nodes=3 group=store ports=http
func TestSearch(t *testing.T) {
	explore.Run(t, func(t *explore.T) { trial(t, func(*dist.Cluster) {}) })
}

// trial is one trial of a search. It calls watch once the servers have started.
func trial(t *explore.T, watch func(*dist.Cluster)) {
	c := dist.Require(t)
	ctl, stores := c.Group("ctl"), c.Group("store")
	stores.Serve(t.Context(), serveStore)
	dist.Serve(t.Context(), ctl, serveController, explore.Choose(t, 500*time.Millisecond, time.Minute))
	watch(c)
	w := workload.Register(t, stores, dial, workload.Timeout(5*time.Second))
	t.Faults(c, explore.Lease(Retention+time.Minute), explore.Action("move", func(ctx context.Context, n *dist.Node) (err error) {
		for _, shard := range rand.Perm(Shards) {
			if _, err = server.Call[server.None](ctx, web, ctl.Node(0).Addr("http"), "/move", Move{shard, n.Index()}); err == nil {
				break
			}
		}
		return err
	}))
	w.Check()
}
