//go:build systems

package commit

import (
	"context"
	"fmt"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
	"github.com/distkit/dist/explore"
)

// TestInvariants is TestSearch with observations.
//
//dist:nodes=1 group=oracle ports=http simulate
//dist:nodes=2 group=store ports=http
//dist:nodes=2 group=gateway ports=http
func TestInvariants(t *testing.T) {
	explore.Run(t, func(t *explore.T) { trial(t, observe) })
}

// observe checks the oracle's timestamps, and the locks of the stores.
func observe(c *dist.Cluster) {
	oracle := dist.Observe(c.Group("oracle"), "timestamp", askStatus[Timestamp])
	var issued Timestamp
	oracle.Always("timestamps never go back", func(seen map[*dist.Node]Timestamp) error {
		for _, last := range seen {
			if last < issued {
				return fmt.Errorf("the oracle is at %d, after it has issued %d", last, issued)
			}
			issued = last
		}
		return nil
	})

	stores := c.Group("store")
	locks := dist.Observe(stores, "locks", askStatus[Progress])
	var horizon Timestamp
	locks.Always("no outcome is forgotten while it has a lock", func(seen map[*dist.Node]Progress) error {
		earlier := horizon // the answers of one round are not of one instant
		for n, p := range seen {
			if p.Locks > 0 && p.Oldest < earlier {
				return fmt.Errorf("%s has a lock of transaction %d, but the outcomes before %d are forgotten", n.Name(), p.Oldest, earlier)
			}
			horizon = max(horizon, p.Horizon)
		}
		return nil
	})
	locks.Converges("abandoned transactions are recovered", 5*LockTTL, func(seen map[*dist.Node]Progress) error {
		for n, p := range seen {
			if p.Overdue > 0 && len(seen) == stores.Size() { // a recovery needs all participants
				return fmt.Errorf("%s has %d overdue locks", n.Name(), p.Overdue)
			}
		}
		return nil
	})
}

// askStatus returns the state of a store or of the oracle.
func askStatus[S any](ctx context.Context, n *dist.Node) (S, error) {
	return server.Call[S](ctx, web, n.Addr("http"), "/status", server.None{})
}
