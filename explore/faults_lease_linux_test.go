package explore

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/testenv"
)

// longestGaps carries the longest time that a node has gone without renewing its lease.
var longestGaps = make(chan time.Duration)

// renewLease renews a lease all the time, and offers the longest gap so far after each renewal.
func renewLease(ctx context.Context) error {
	var longest time.Duration
	for last := time.Now(); ctx.Err() == nil; {
		now := time.Now()
		longest, last = max(longest, now.Sub(last)), now
		select {
		case longestGaps <- longest:
		case <-time.After(10 * time.Millisecond):
		}
	}
	return nil
}

func longestGap(context.Context, struct{}) (time.Duration, error) {
	<-longestGaps // it may be from before a pause
	return <-longestGaps, nil
}

//dist:nodes=1
func TestLeaseExpiresOnTheNode(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const lease = 2 * time.Second
	const seed = 1 // only about half of the seeds outlast a lease
	var gap time.Duration
	o := runTrial(t.Context(), t, trial.Spec{Name: "trial", Discard: true, Plan: faultplan.Plan{Seed: seed}}, func(t *T) {
		c := dist.Require(t)
		c.Serve(t.Context(), renewLease)
		t.Faults(c, Only("pause"), Lease(lease))
		var err error
		if gap, err = dist.Call(t.Context(), c.Node(0), longestGap, struct{}{}); err != nil {
			t.Fatal(err)
		}
	})
	wantVerdict(t, o, judge.Passed, "")
	if gap <= lease {
		t.Errorf("the node has renewed its lease of %v at least every %v, so it never expired; the steps: %v", lease, gap, o.Plan.Steps)
	}

	// It is the option that has caused the outage, and not the seed.
	o.Space.Lease = 0
	if steps := faultplan.Draw(seed, o.Space); slices.ContainsFunc(steps, func(s faultplan.Step) bool { return s.For > faultplan.Duration(lease/2) }) {
		t.Errorf("the seed has long outages even without a lease, so choose another: %v", steps)
	}
}
