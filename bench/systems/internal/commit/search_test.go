//go:build systems

package commit

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/workload"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

func serveOracle(ctx context.Context) error {
	self := dist.Self(ctx)
	return server.Listen(ctx, NewOracle(ctx, self.Dir(), self.Group("store").Addrs("http")))
}

func serveStore(ctx context.Context) error {
	self := dist.Self(ctx)
	return server.Listen(ctx, NewStore(ctx, self.Dir(), self.Group("oracle").Addrs("http")[0], self.Addrs("http")))
}

func serveGateway(ctx context.Context) error {
	self := dist.Self(ctx)
	return server.Listen(ctx, NewGateway(ctx, self.Group("oracle").Addrs("http")[0], self.Group("store").Addrs("http")))
}

func start(ctx context.Context, c *dist.Cluster) {
	c.Group("oracle").Serve(ctx, serveOracle)
	c.Group("store").Serve(ctx, serveStore)
	c.Group("gateway").Serve(ctx, serveGateway)
}

var web = server.NewClient(0)

// A client is the address of a gateway.
type client string

func (c client) Transact(ctx context.Context, ops []workload.Op) error {
	request := make([]Op, len(ops))
	for i, op := range ops {
		request[i] = Op{Key: op.Key, Read: op.Read, Value: op.Value}
	}
	result, err := server.Call[Result](ctx, web, string(c), "/transact", request)
	if err != nil {
		return err
	}
	if result.Aborted != "" {
		return fmt.Errorf("%w: %s", history.ErrNotDone, result.Aborted)
	}
	for i, list := range result.Lists {
		ops[i].List = list
	}
	return nil
}

func dial(n *dist.Node) (workload.AppendClient, error) { return client(n.Addr("http")), nil }

// operate sends an operator's command to a node.
func operate(ctx context.Context, n *dist.Node, path string) error {
	_, err := server.Call[server.None](ctx, web, n.Addr("http"), path, server.None{})
	return err
}

//dist:nodes=1 group=oracle ports=http simulate
//dist:nodes=2 group=store ports=http
//dist:nodes=2 group=gateway ports=http
func TestSearch(t *testing.T) {
	explore.Run(t, func(t *explore.T) { trial(t, func(*dist.Cluster) {}) })
}

// trial is one trial of a search. It calls watch once the servers have started.
func trial(t *explore.T, watch func(*dist.Cluster)) {
	c := dist.Require(t)
	start(t.Context(), c)
	oracle, stores := c.Group("oracle").Node(0), c.Group("store")
	watch(c)
	w := workload.Append(t, c.Group("gateway"), workload.SnapshotIsolation, dial, workload.Timeout(5*time.Second))
	t.Faults(c,
		explore.Lease(LockTTL+SweepInterval),
		explore.Action("collect", func(ctx context.Context, _ *dist.Node) error {
			return operate(ctx, oracle, "/collect")
		}),
		explore.Action("checkpoint", func(ctx context.Context, n *dist.Node) error {
			return operate(ctx, stores.Node(n.Index()%stores.Size()), "/checkpoint") // n may be in any group
		}),
	)
	w.Check()
}
