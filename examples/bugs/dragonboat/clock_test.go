package dragonboat

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// TestClockStepsBack shows what TestExplore finds with "clock-step". The circuit breaker of a failed connection
// records the time of the failure by the wall clock. If the clock then steps back by an hour, the node sends
// nothing to its peer for an hour. The control is the same outage without the step.
//
//dist:nodes=3 program=dragonboat
func TestClockStepsBack(t *testing.T) {
	for name, stepped := range map[string]bool{"stepped": true, "control": false} {
		t.Run(name, func(t *testing.T) {
			c := dist.Require(t)
			n := c.Node(0)
			if !writes(t, n, 30*time.Second) {
				t.Fatal("the cluster does not serve")
			}
			for _, peer := range c.Nodes()[1:] {
				peer.Kill()
			}
			if writes(t, n, 2*time.Second) {
				t.Fatal("a node without peers has committed a write")
			}
			if stepped {
				n.Clock().Step(-time.Hour)
			}
			for _, peer := range c.Nodes()[1:] {
				peer.Restart(t.Context())
			}
			if recovered := writes(t, n, 20*time.Second); recovered == stepped {
				t.Errorf("%s has recovered: %v, want %v", n.Name(), recovered, !stepped)
			}
		})
	}
}

// writes reports whether n commits a write before the timeout.
func writes(t *testing.T, n *dist.Node, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	client, _ := dial(n)
	for retry := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-retry {
		if client.Put(ctx, "key", "value") == nil {
			return true
		}
	}
	return false
}
