//go:build systems

package cache

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
	"github.com/distkit/dist/explore"
)

// TestInvariants is TestSearch with observations.
//
//dist:nodes=1 group=store ports=http simulate
//dist:nodes=2 group=cache ports=http
func TestInvariants(t *testing.T) {
	explore.Run(t, func(t *explore.T) { trial(t, observe) })
}

// observe checks the leases. It compares the clocks of nodes, so the search must not have clock faults.
func observe(c *dist.Cluster) {
	store := c.Group("store").Node(0)
	leases := dist.Observe(c, "leases", func(ctx context.Context, n *dist.Node) (Status, error) {
		return server.Call[Status](ctx, web, n.Addr("http"), "/status", server.None{})
	})
	var latest time.Time // of earlier rounds, because the answers of one are not of one instant
	leases.Always("the store waits for each lease", func(seen map[*dist.Node]Status) error {
		if s, ok := seen[store]; ok && s.Expiry.Before(latest) {
			return fmt.Errorf("a cache has a lease until %v, but the store waits only until %v", latest, s.Expiry)
		}
		for n, s := range seen {
			if n != store && s.Expiry.After(latest) {
				latest = s.Expiry
			}
		}
		return nil
	})
	leases.Converges("a cache has a lease if and only if it reaches the store", 5*Lease, func(seen map[*dist.Node]Status) error {
		_, reached := seen[store]
		for n, s := range seen {
			if n != store && s.Leased != reached {
				return fmt.Errorf("%s has a lease: %t, and reaches the store: %t", n.Name(), s.Leased, reached)
			}
		}
		return nil
	})
}
