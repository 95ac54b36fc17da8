//go:build systems

package chain

import (
	"context"
	"fmt"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/workload"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

func serveCoordinator(ctx context.Context) error {
	self := dist.Self(ctx)
	peers, err := self.Listen("peer")
	if err != nil {
		return err
	}
	replicas := len(self.Group("replica").Addrs("peer"))
	return server.Listen(ctx, NewCoordinator(ctx, self.Dir(), replicas, peers))
}

func serveReplica(ctx context.Context, retain int) error {
	self := dist.Self(ctx)
	peers, err := self.Listen("peer")
	if err != nil {
		return err
	}
	options := Options{
		ID:          self.Index(),
		Dir:         self.Dir(),
		Coordinator: self.Group("coordinator").Addrs("peer")[0],
		Peers:       self.Addrs("peer"),
		Clients:     self.Addrs("http"),
		Retain:      retain,
	}
	return server.Listen(ctx, NewReplica(ctx, options, peers))
}

var web = server.NewClient(0)

// A client talks to the replica at this address.
type client string

func dial(n *dist.Node) (workload.RegisterClient, error) { return client(n.Addr("http")), nil }

func (c client) do(ctx context.Context, req Request) (Reply, error) {
	reply, err := server.Call[Reply](ctx, web, string(c), "/kv", req)
	if err == nil && reply.Rejected {
		err = fmt.Errorf("rejected: %w", history.ErrNotDone)
	}
	return reply, err
}

func (c client) Get(ctx context.Context, key string) (string, error) {
	reply, err := c.do(ctx, Request{Op: "get", Key: key})
	return reply.Value, err
}

func (c client) Put(ctx context.Context, key, value string) error {
	_, err := c.do(ctx, Request{Op: "put", Key: key, Value: value})
	return err
}

func (c client) CompareAndSwap(ctx context.Context, key, old, value string) (bool, error) {
	reply, err := c.do(ctx, Request{Op: "cas", Key: key, Old: old, Value: value})
	return reply.Written, err
}

// A system is a running cluster, as its operator sees it.
type system struct {
	coordinator *dist.Node
	replicas    *dist.Cluster
}

func start(ctx context.Context, c *dist.Cluster, retain int) system {
	c.Group("coordinator").Serve(ctx, serveCoordinator)
	dist.Serve(ctx, c.Group("replica"), serveReplica, retain)
	return system{c.Group("coordinator").Node(0), c.Group("replica")}
}

func (s system) config(ctx context.Context) (Config, error) {
	return server.Call[Config](ctx, web, s.coordinator.Addr("http"), "/config", server.None{})
}

func (s system) head(ctx context.Context) (*dist.Node, error) {
	config, err := s.config(ctx)
	if err != nil {
		return nil, err
	}
	return s.replicas.Node(config.Chain[0]), nil
}

func (s system) tail(ctx context.Context) (*dist.Node, error) {
	config, err := s.config(ctx)
	if err != nil {
		return nil, err
	}
	return s.replicas.Node(config.Chain[len(config.Chain)-1]), nil
}

// evict needs no undo, because the replica rejoins by itself. For the coordinator, it evicts the first replica.
func (s system) evict(ctx context.Context, n *dist.Node) error {
	_, err := server.Call[server.None](ctx, web, s.coordinator.Addr("http"), "/evict", n.Index())
	return err
}

//dist:nodes=1 group=coordinator ports=http,peer simulate
//dist:nodes=3 group=replica ports=http,peer
func TestSearch(t *testing.T) {
	explore.Run(t, func(t *explore.T) { trial(t, func(*dist.Cluster) {}) })
}

// trial is one trial of a search. It calls watch once the servers have started.
func trial(t *explore.T, watch func(*dist.Cluster)) {
	c := dist.Require(t)
	s := start(t.Context(), c, explore.Choose(t, 20, 1000))
	watch(c)
	w := workload.Register(t, s.replicas, dial, workload.EveryNode())
	t.Faults(c,
		explore.Role("head", s.head),
		explore.Role("tail", s.tail),
		explore.Lease(SuspectAfter),
		explore.Action("evict", s.evict),
	)
	w.Check()
}
