package gossip

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

var production = flag.Bool("production", false, "keep the timeouts of memberlist.DefaultLANConfig in TestExplore")

// TestExplore checks that after any faults all members know each other again, and what each has said last.
//
//dist:nodes=5 ports=gossip
func TestExplore(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		with := timing{probe, explore.Choose(t, hasty, patient)}
		options := []explore.Option{explore.Also("loss", "reorder-datagrams", "duplicate-datagrams", "partition")}
		if *production {
			lan := memberlist.DefaultLANConfig()
			with, options = timing{Suspicion: lan.SuspicionMult}, append(options, explore.Lease(lan.GossipToTheDeadTime))
		}
		dist.Serve(t.Context(), c, startAndJoin, with)
		t.Faults(c, append(options, explore.Action("say", func(ctx context.Context, n *dist.Node) error {
			return dist.Do(ctx, n, say, fmt.Sprint("it is ", time.Now().UnixNano()))
		}))...)
		dist.Eventually(t, time.Minute, func(t testing.TB) {
			views, err := dist.CallAll(t.Context(), c, view, struct{}{})
			if err != nil {
				t.Fatal(err)
			}
			for i, v := range views {
				if len(v) != c.Size() || !maps.Equal(v, views[0]) {
					t.Fatalf("%s knows %q, and %s knows %q", c.Node(0).Name(), views[0], c.Node(i).Name(), v)
				}
			}
		})
	})
}

// TestSides checks during the faults too: members that reach each other must know each other, and nobody else. It is simulated,
// because each trial waits for that several times.
//
//dist:nodes=5 ports=gossip simulate
func TestSides(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		dist.Serve(t.Context(), c, startAndJoin, timing{probe, hasty})
		known := dist.Observe(c, "members", func(ctx context.Context, n *dist.Node) ([]string, error) {
			v, err := dist.Call(ctx, n, view, struct{}{})
			return slices.Sorted(maps.Keys(v)), err
		})
		known.Converges("each side knows itself", 30*time.Second, func(seen map[*dist.Node][]string) error {
			for n, members := range seen {
				lacks := func(other *dist.Node) bool { return !slices.Contains(members, other.Name()) }
				if len(members) != len(seen) || slices.ContainsFunc(slices.Collect(maps.Keys(seen)), lacks) {
					return fmt.Errorf("%s knows %v", n.Name(), members)
				}
			}
			return nil
		})
		t.Faults(c, explore.Also("partition"))
	})
}

// startAndJoin keeps trying each other node until it has reached it once: after a restart, a member knows nobody.
func startAndJoin(ctx context.Context, with timing) error {
	if err := startWith(ctx, with); err != nil {
		return err
	}
	for _, addr := range dist.Self(ctx).Addrs("gossip") {
		go func() {
			for group().Join(addr) != nil && ctx.Err() == nil {
				time.Sleep(probe)
			}
		}()
	}
	<-ctx.Done()
	return nil
}

// view returns what the node's members say, by name.
func view(context.Context, struct{}) (map[string]string, error) {
	g := group()
	g.mu.Lock()
	defer g.mu.Unlock()
	members := maps.Clone(g.members)
	members[g.name] = g.says // or an update that is lost everywhere would go unnoticed
	return members, nil
}
