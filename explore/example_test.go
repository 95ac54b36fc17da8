package explore_test

import (
	"context"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// This is the body of a test with the directive //dist:nodes=3 program=kv. Run it with
// DIST_EXPLORE=5m go test to search, and commit the plans that it saves in testdata/dist.
func ExampleRun() {
	var (
		t    *testing.T                                        // the test's
		dial func(*dist.Node) (workload.RegisterClient, error) // your adapter
	)
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t, dist.Args(explore.Choose(t, "-snapshot-every=20", "-snapshot-every=2000")))
		w := workload.Register(t, c, dial)
		t.Faults(c)
		w.Check()
	})
}

// Aim faults at the leader, and add clock steps and disk errors to the default kinds.
func ExampleT_Faults() {
	var (
		t      *testing.T
		dial   func(*dist.Node) (workload.RegisterClient, error)        // your adapter
		leader func(context.Context, *dist.Cluster) (*dist.Node, error) // nil during an election
	)
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		w := workload.Register(t, c, dial)
		t.Faults(c,
			explore.Role("leader", func(ctx context.Context) (*dist.Node, error) { return leader(ctx, c) }),
			explore.Also("clock-step", "disk-fail"),
		)
		w.Check()
	})
}
