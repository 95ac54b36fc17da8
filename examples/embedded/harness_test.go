//dist:nodes=3 embedded
package embedded

import (
	"context"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/distkit/dist"
	kv "github.com/distkit/dist/examples/raft"
)

// A cluster has the servers of one test.
type cluster struct {
	*dist.Cluster
	t      testing.TB
	stores *dist.Servers[*kv.Store]
}

func newCluster(t testing.TB) *cluster {
	c := dist.Require(t)
	var peers []raft.Server
	for _, n := range c.Nodes() {
		peers = append(peers, raft.Server{ID: raft.ServerID(n.Name()), Address: raft.ServerAddress(freeAddr(t))})
	}
	return &cluster{c, t, dist.Embed(t.Context(), c, func(ctx context.Context, n *dist.Node) (*kv.Store, error) {
		addr := string(peers[n.Index()].Address)
		s, err := kv.Open(kv.Config{
			ID: n.Name(), Dir: n.Dir(), Listen: addr, Advertise: addr, Peers: peers, Heartbeat: 200 * time.Millisecond, Log: os.Stderr,
			TrailingLogs: raft.DefaultConfig().TrailingLogs, QueueHeartbeats: true, // examples/raft says why
		})
		if err == nil {
			dist.Self(ctx).Cleanup(func() { s.Close() })
		}
		return s, err
	})}
}

func freeAddr(t testing.TB) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// leader waits until a node leads that is not among some others.
func (c *cluster) leader(except ...*dist.Node) (leader *dist.Node) {
	dist.Eventually(c.t, 10*time.Second, func(t testing.TB) {
		for _, leader = range c.Nodes() {
			if !slices.Contains(except, leader) && c.leads(leader) {
				return
			}
		}
		t.Error("there is no leader")
	})
	return leader
}

func (c *cluster) leads(n *dist.Node) bool {
	ctx, cancel := context.WithTimeout(c.t.Context(), 20*time.Millisecond)
	defer cancel()
	return c.stores.On(n).WaitLeading(ctx) == nil
}

func (c *cluster) put(n *dist.Node, key, value string) {
	c.t.Helper()
	if _, err := c.stores.On(n).Put(key, value); err != nil {
		c.t.Fatal(err)
	}
}

// expect waits until a node has applied a value.
func (c *cluster) expect(n *dist.Node, key, want string) {
	c.t.Helper()
	dist.Eventually(c.t, 30*time.Second, func(t testing.TB) {
		if got := c.stores.On(n).Values()[key]; got != want {
			t.Errorf("%s has %q, want %q", n.Name(), got, want)
		}
	})
}
