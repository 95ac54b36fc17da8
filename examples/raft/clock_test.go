package raft

import (
	"flag"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/distkit/dist"
)

var (
	rate      = flag.Float64("rate", 5, "how fast the clocks run in TestFastClocks")
	failovers = flag.Int("failovers", 1, "how many leaders TestFastClocks kills")
)

// Fast clocks shorten a failover without a change to the timeouts that production uses.
//
//dist:nodes=3 ports=raft
func TestFastClocks(t *testing.T) {
	c := &cluster{Cluster: dist.Require(t), t: t, ctx: t.Context()}
	if *rate != 1 {
		c.Clock().Rate(*rate)
	}
	defaults := raft.DefaultConfig()
	dist.Serve(c.ctx, c.Cluster, start, settings{Heartbeat: defaults.HeartbeatTimeout, TrailingLogs: defaults.TrailingLogs})
	var total time.Duration
	for range *failovers {
		acknowledged := c.write(1, c.Nodes()...)
		for _, n := range c.Nodes() {
			c.wantAll(n, acknowledged)
		}
		dead, begin := acknowledged[0].by, time.Now()
		dead.Kill()
		c.write(1, c.others(dead)...)
		total += time.Since(begin)
		dead.Restart(c.ctx)
	}
	t.Logf("a failover takes %v", total/time.Duration(*failovers))
}
