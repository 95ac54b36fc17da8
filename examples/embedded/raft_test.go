package embedded

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/workload"
)

func TestReplication(t *testing.T) {
	c := newCluster(t)
	c.put(c.leader(), "k", "v")
	for _, n := range c.Nodes() {
		c.expect(n, "k", "v")
	}
}

func TestPartition(t *testing.T) {
	c := newCluster(t)
	old := c.leader()
	c.Isolate(old)
	if _, err := c.stores.On(old).Put("k", "lost"); err == nil {
		t.Fatal("a leader without a majority has taken a write")
	}
	c.put(c.leader(old), "k", "kept")
	c.Heal()
	c.expect(old, "k", "kept")
}

func TestCrash(t *testing.T) {
	c := newCluster(t)
	old := c.leader()
	c.put(old, "before", "1")
	old.PowerOff(t.Context())
	c.put(c.leader(old), "after", "2")
	old.Restart(t.Context())
	c.expect(old, "before", "1")
	c.expect(old, "after", "2")
}

// TestExplore checks that the store is linearizable under any faults. DIST_EXPLORE=5m searches.
func TestExplore(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := newCluster(t)
		w := workload.Register(t, c.Cluster, func(n *dist.Node) (workload.RegisterClient, error) { return client{c, n}, nil })
		t.Faults(c.Cluster, explore.Action("snapshot", func(ctx context.Context, n *dist.Node) error {
			return n.Run(ctx, func(context.Context) error { return c.stores.On(n).Compact() }) // which does not wait for a paused node
		}))
		w.Check()
	})
}

// client is the adapter for workload.Register.
type client struct {
	c *cluster
	n *dist.Node
}

func (cl client) Get(_ context.Context, key string) (string, error) {
	value, err := cl.c.stores.On(cl.n).Get(key)
	return value, classify(err)
}

func (cl client) Put(_ context.Context, key, value string) error {
	_, err := cl.c.stores.On(cl.n).Put(key, value)
	return classify(err)
}

func classify(err error) error {
	if errors.Is(err, raft.ErrNotLeader) { // unlike ErrLeadershipLost, it has not reached the log
		return fmt.Errorf("%w: %w", history.ErrNotDone, err)
	}
	return err
}
