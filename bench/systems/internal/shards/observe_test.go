//go:build systems

package shards

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
	"github.com/distkit/dist/explore"
)

// TestInvariants is TestSearch with observations.
//
//dist:nodes=1 group=ctl ports=http simulate
//dist:nodes=3 group=store ports=http
func TestInvariants(t *testing.T) {
	explore.Run(t, func(t *explore.T) { trial(t, observe) })
}

// observe checks who serves each shard, and names the controller's commands.
// Nothing converges, because the controller keeps moving shards.
func observe(c *dist.Cluster) {
	stores := dist.Observe(c.Group("store"), "shards", func(ctx context.Context, n *dist.Node) (Status, error) {
		return server.Call[Status](ctx, web, n.Addr("http"), "/status", server.None{})
	})
	var latest [Shards]int
	stores.Always("no store serves an old epoch", func(seen map[*dist.Node]Status) error {
		earlier := latest // the answers of one round are not of one instant
		for n, s := range seen {
			for i, epoch := range s.Epoch {
				if s.State[i] == "activate" && epoch < earlier[i] {
					return fmt.Errorf("%s serves shard %d in epoch %d, although epoch %d has begun", n.Name(), i, epoch, earlier[i])
				}
				latest[i] = max(latest[i], epoch)
			}
		}
		return nil
	})
	c.NameMessages(nameCommand)
}

// nameCommand names a command of the controller. Other messages keep their paths as names.
func nameCommand(body []byte) string {
	var c command
	if json.Unmarshal(body, &c) != nil || c.Epoch == 0 {
		return ""
	}
	return fmt.Sprintf("%s shard=%d epoch=%d keys=%d", c.Op, c.Shard, c.Epoch, len(c.Content.Data))
}
