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
	var gap time.Duration
	body := func(t *T) {
		c := dist.Require(t)
		c.Serve(t.Context(), renewLease)
		t.Faults(c, Only("pause"), Lease(lease))
		var err error
		if gap, err = dist.Call(t.Context(), c.Node(0), longestGap, struct{}{}); err != nil {
			t.Fatal(err)
		}
	}
	space := replaySteps(t, `{"kind":"pause","nodes":["all"]}`, body).Space
	o := runTrial(t.Context(), t, trial.Spec{Name: "trial", Discard: true, Plan: faultplan.Plan{Seed: seedThatOutlasts(t, space, lease)}}, body)
	wantVerdict(t, o, judge.Passed, "")
	if gap <= lease {
		t.Errorf("the node has renewed its lease of %v at least every %v, so it never expired; the steps: %v", lease, gap, o.Plan.Steps)
	}
}

// seedThatOutlasts returns a seed that draws an outage longer than a lease, and only because the space has that lease.
func seedThatOutlasts(t *testing.T, space faultplan.Space, lease time.Duration) uint64 {
	t.Helper()
	outlasts := func(seed uint64, space faultplan.Space, d time.Duration) bool {
		return slices.ContainsFunc(faultplan.Draw(seed, space), func(s faultplan.Step) bool { return s.For > faultplan.Duration(d) })
	}
	leaseless := space
	leaseless.Lease = 0
	const seeds = 1000 // about half of them qualify
	for seed := uint64(1); seed <= seeds; seed++ {
		if outlasts(seed, space, lease) && !outlasts(seed, leaseless, lease/2) {
			return seed
		}
	}
	t.Fatalf("none of %d seeds has an outage of over %v because of the lease, in the space %+v", seeds, lease, space)
	return 0
}
