//go:build systems

package scheduler

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
	"github.com/distkit/dist/explore"
)

// TestInvariants is TestSearch with observations.
//
//dist:nodes=1 group=scheduler ports=http simulate
//dist:nodes=1 group=store ports=http
//dist:nodes=2 group=worker
func TestInvariants(t *testing.T) {
	explore.Run(t, func(t *explore.T) { trial(t, observe) })
}

// observe checks the scheduler's counters and leases.
func observe(c *dist.Cluster) {
	scheduler, workers, web := c.Group("scheduler").Node(0), c.Group("worker").Nodes(), server.NewClient(0)
	jobs := dist.Observe(c, "jobs", func(ctx context.Context, n *dist.Node) (Status, error) {
		if slices.Contains(workers, n) {
			return Status{}, nil // a worker has no state, but Converges has to know its side
		}
		return server.Call[Status](ctx, web, n.Addr("http"), "/status", server.None{})
	})
	jobs.Always("each lease takes one slot", func(seen map[*dist.Node]Status) error {
		if s := seen[scheduler]; s.Leased != s.Running {
			return fmt.Errorf("%d jobs are leased, but %d slots are in use", s.Leased, s.Running)
		}
		return nil
	})
	var number, token int // of earlier rounds, because the answers of one are not of one instant
	jobs.Always("no number or token is reused", func(seen map[*dist.Node]Status) error {
		if s, ok := seen[scheduler]; ok && (s.LastNumber < number || s.LastToken < token) {
			return fmt.Errorf("the scheduler is at job %d and token %d, after it has issued %d and %d", s.LastNumber, s.LastToken, number, token)
		}
		for _, s := range seen {
			number, token = max(number, s.LastNumber), max(token, s.LastToken)
		}
		return nil
	})
	jobs.Converges("leases expire without workers", 2*Lease, func(seen map[*dist.Node]Status) error {
		reached := func(n *dist.Node) bool { _, ok := seen[n]; return ok }
		if leased := seen[scheduler].Leased; leased > 0 && !slices.ContainsFunc(workers, reached) {
			return fmt.Errorf("%d jobs are still leased", leased)
		}
		return nil
	})
}
