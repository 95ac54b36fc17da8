package explore_test

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// Without Lease, AllowErrors retries only once, while the node still refuses the id.
//
//dist:nodes=1 group=db ports=http,https
//dist:nodes=1 group=api ports=http
func TestLeaseExpiresBeforeTheLastRetry(t *testing.T) {
	t.Parallel()
	s := newShop(t, dist.Require(t), "leases")
	s.check = func(_ context.Context, _ string, calls []error) error { return calls[len(calls)-1] }
	s.sweep(explore.Only("lost-reply"), explore.AllowErrors(), explore.Lease(orderLease)).want()
}

//dist:nodes=1 group=db ports=http,https
//dist:nodes=2 group=api ports=http
func TestFencedNodeMayExit(t *testing.T) {
	t.Parallel()
	s := newShop(t, dist.Require(t), "fenced")
	s.sweep(explore.Only("held"), explore.Lease(10*time.Second)).want()
	s.wantLog("fenced")
}
