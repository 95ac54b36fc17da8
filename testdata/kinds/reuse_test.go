package kinds

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// Each subtest gets the cluster of the one before, and its op has the same ID.
//
//dist:nodes=2 program=target
func TestHitsAreNotInherited(t *testing.T) {
	if *place != "process" {
		return
	}
	t.Setenv("DIST_ACCEPT_GAPS", "idle")
	for _, hits := range []int64{2, 0, 1} {
		t.Run("", func(t *testing.T) {
			c := dist.Require(t)
			c.Client().Link(c.Node(0)).Cut()
			ctx, giveUp := context.WithCancel(t.Context())
			var dials sync.WaitGroup
			defer dials.Wait()
			defer giveUp()
			for range hits {
				dials.Go(func() {
					if conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.Node(0).Addr("rpc")); err == nil {
						conn.Close()
						t.Error("a dial has crossed the cut")
					}
				})
			}
			dist.Eventually(t, time.Minute, func(t testing.TB) {
				if f := c.Faults()[0]; f.Hits != hits {
					t.Errorf("got %v, want %d hits", f, hits)
				}
			})
		})
	}
}
