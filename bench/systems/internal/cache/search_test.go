//go:build systems

package cache

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

func serveStore(ctx context.Context, logSize int) error {
	return server.Listen(ctx, NewStore(dist.Self(ctx).Dir(), logSize))
}

func serveCache(ctx context.Context) error {
	self := dist.Self(ctx)
	return server.Listen(ctx, NewCache(ctx, self.Index(), self.Group("store").Addrs("http")[0]))
}

func start(ctx context.Context, c *dist.Cluster, logSize int) {
	dist.Serve(ctx, c.Group("store"), serveStore, logSize)
	c.Group("cache").Serve(ctx, serveCache)
	time.Sleep(Lease) // the store takes no writes before then
}

var web = server.NewClient(0)

// A client is the address of a cache.
type client string

func (c client) Get(ctx context.Context, key string) (string, error) {
	return server.Call[string](ctx, web, string(c), "/get", key)
}

func (c client) Put(ctx context.Context, key, value string) error {
	_, err := server.Call[server.None](ctx, web, string(c), "/put", Write{Key: key, Value: value})
	return err
}

func dial(n *dist.Node) (workload.RegisterClient, error) { return client(n.Addr("http")), nil }

//dist:nodes=1 group=store ports=http simulate
//dist:nodes=2 group=cache ports=http
func TestSearch(t *testing.T) {
	explore.Run(t, func(t *explore.T) { trial(t, func(*dist.Cluster) {}) })
}

// trial is one trial of a search. It calls watch once the servers have started.
func trial(t *explore.T, watch func(*dist.Cluster)) {
	c := dist.Require(t)
	start(t.Context(), c, explore.Choose(t, 16, 4096))
	watch(c)
	// A write may have to wait for a lease to expire.
	w := workload.Register(t, c.Group("cache"), dial, workload.Timeout(5*time.Second), workload.Liveness(2*time.Minute))
	t.Faults(c, explore.Lease(Lease))
	w.Check()
}
