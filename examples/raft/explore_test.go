package raft

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/election"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// With few trailing logs, a search finds https://github.com/hashicorp/raft/issues/697, which no release has fixed.
// The library's default avoids it: a trial writes too little for a follower to be sent a snapshot.
var trailingLogs = flag.Uint64("trailing-logs", raft.DefaultConfig().TrailingLogs, "TrailingLogs in TestExplore")

// TestExplore checks that the store is linearizable and that its replicas converge, under any faults and
// maintenance. DIST_EXPLORE=5m searches.
//
//dist:nodes=3 ports=raft
func TestExplore(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		with := settings{Heartbeat: explore.Choose(t, 2*heartbeat, 4*heartbeat), TrailingLogs: *trailingLogs}
		dist.Serve(t.Context(), c, start, with)
		w := workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) { return client{n}, nil })

		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		stop := func() { cancel(); wg.Wait() }
		defer stop()
		for _, chore := range []chore{
			explore.Choose(t, chore{"snapshot", 100 * time.Millisecond}, chore{"snapshot", 500 * time.Millisecond}),
			explore.Choose(t, chore{"import", 100 * time.Millisecond}, chore{"import", time.Hour}),
			explore.Choose(t, chore{"transfer", time.Second}, chore{"transfer", time.Hour}),
		} {
			for _, n := range c.Nodes() {
				wg.Go(func() { chore.repeat(ctx, n) })
			}
		}
		leader := election.Leader(c, func(ctx context.Context, n *dist.Node) (election.Status, error) {
			return dist.Call(ctx, n, status, struct{}{})
		})
		t.Faults(c, explore.Role("leader", leader))
		stop()
		w.Check()
	})
}

// A chore is what an operator has a node do, on average every so often.
type chore struct {
	name  string
	every time.Duration
}

func (c chore) String() string { return fmt.Sprint(c.name, " every ", c.every) }

func (c chore) repeat(ctx context.Context, n *dist.Node) {
	for {
		select {
		case <-time.After(rand.N(2 * c.every)):
			dist.Do(ctx, n.Try(), do, c.name) // errors are to be expected
		case <-ctx.Done():
			return
		}
	}
}

func do(_ context.Context, chore string) (err error) {
	switch s := store(); {
	case chore == "snapshot":
		err = s.Compact()
	case chore == "transfer":
		err = s.raft.LeadershipTransfer().Error()
	case chore == "import" && s.raft.State() == raft.Leader:
		var wg sync.WaitGroup
		for i := range rand.N(100) {
			wg.Go(func() { s.Put(fmt.Sprint("import/", i), fmt.Sprint(rand.Int())) })
		}
		wg.Wait()
	}
	return
}
