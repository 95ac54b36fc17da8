package raft

import (
	"cmp"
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

// With the library's fast path for heartbeats, a search finds https://github.com/hashicorp/raft/issues/695,
// a race that no release has fixed either.
var fastHeartbeats = flag.Bool("fast-heartbeats", false, "keep raft's fast path for heartbeats in TestExplore")

// With transfers of leadership to a given server, which may lag, a search may run into https://github.com/hashicorp/raft/issues/696.
var handOvers = flag.Bool("hand-overs", false, "also transfer leadership to given servers in TestExplore")

// With the library's default of pipelining, a follower's disk error can lead to https://github.com/hashicorp/raft/issues/612.
var pipelining = flag.Bool("pipelining", false, "pipeline replication in TestExplore, and add disk errors")

var production = flag.Bool("production", false, "keep the timeouts of raft.DefaultConfig in TestExplore")

// TestExplore checks that the store is linearizable and that its replicas converge, under any faults and
// maintenance. DIST_EXPLORE=5m searches.
//
//dist:nodes=3 ports=raft
func TestExplore(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		with := settings{Heartbeat: explore.Choose(t, 2*heartbeat, 4*heartbeat), TrailingLogs: *trailingLogs, QueueHeartbeats: !*fastHeartbeats}
		var options []explore.Option
		if *production {
			with.Heartbeat = raft.DefaultConfig().HeartbeatTimeout     // Open derives the others, in the default's proportions
			options = append(options, explore.Lease(3*with.Heartbeat)) // a follower may take that long to miss its leader
		}
		if *pipelining {
			with.Pipeline, options = 1, append(options, explore.Also("disk-fail"))
		}
		dist.Serve(t.Context(), c, start, with)
		observe(c)
		w := workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) { return client{n}, nil })
		leader := election.Leader(c, func(ctx context.Context, n *dist.Node) (election.Status, error) {
			return dist.Call(ctx, n, status, struct{}{})
		})
		options = append(options, explore.Role("leader", leader),
			explore.Action("snapshot", func(ctx context.Context, _ *dist.Node) error { return c.Try().Do(ctx, snapshot) }),
			explore.Action("transfer", func(ctx context.Context, n *dist.Node) error { return n.Do(ctx, transfer) }),
			explore.Action("import", func(ctx context.Context, n *dist.Node) error { return n.Do(ctx, bulkImport) }))
		if *handOvers {
			options = append(options, explore.Action("hand-over", func(ctx context.Context, n *dist.Node) error { return handOver(ctx, leader, n) }))
		}
		t.Faults(c, options...)
		w.Check()
		if *handOvers && !t.Failed() { // a server may have become unfit to lead, which shows only when it does
			for _, n := range append(c.Nodes(), c.Node(0)) {
				dist.Eventually(t, 10*time.Second, func(t testing.TB) {
					if err := handOver(t.Context(), leader, n); err != nil {
						t.Fatal(err)
					}
				})
			}
		}
	})
}

func snapshot(context.Context) error { return store().Compact() }

func transfer(context.Context) error { return store().raft.LeadershipTransfer().Error() }

// handOver has the leader transfer its leadership to n.
func handOver(ctx context.Context, leader func(context.Context) (*dist.Node, error), n *dist.Node) error {
	from, err := leader(ctx)
	if from == nil {
		return cmp.Or(err, raft.ErrNotLeader)
	} else if from == n {
		return nil
	}
	_, err = dist.Call(ctx, from.Try(), transferTo, raft.Server{ID: raft.ServerID(n.Name()), Address: raft.ServerAddress(n.Addr("raft"))})
	return err
}

func transferTo(_ context.Context, to raft.Server) (struct{}, error) {
	return struct{}{}, store().raft.LeadershipTransferToServer(to.ID, to.Address).Error()
}

// bulkImport writes many keys at once.
func bulkImport(context.Context) error {
	errs := make([]error, 1+rand.N(100))
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() { _, errs[i] = store().Put(fmt.Sprint("import/", i), fmt.Sprint(rand.Int())) })
	}
	wg.Wait()
	return cmp.Or(errs...)
}
