package raft

import (
	"context"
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

// startDefault is start with the timeouts of raft.DefaultConfig.
func startDefault(ctx context.Context, _ struct{}) (struct{}, error) {
	c := raft.DefaultConfig()
	return startWith(ctx, settings{Heartbeat: c.HeartbeatTimeout, TrailingLogs: c.TrailingLogs})
}

// Fast clocks shorten a failover without a change to the timeouts that production uses.
//
//dist:nodes=3 ports=raft
func TestFastClocks(t *testing.T) {
	c := &cluster{Cluster: dist.Require(t), t: t, ctx: t.Context()}
	if *rate != 1 {
		c.Clock().Rate(*rate)
	}
	if _, err := dist.CallAll(c.ctx, c.Cluster, startDefault, struct{}{}); err != nil {
		t.Fatal(err)
	}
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
		if _, err := dist.Restart(c.ctx, dead, startDefault, struct{}{}); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("a failover takes %v", total/time.Duration(*failovers))
}
