//go:build unix

package pool_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestRetire checks that only idle clusters that match are retired, and that a crash at that time is kept.
func TestRetire(t *testing.T) {
	t.Parallel()
	p := clustertest.NewPool(t)
	<-p.Host.Guard()
	one, two := clustertest.Acquire(t, p, clustertest.Request(t, 1)), clustertest.Acquire(t, p, clustertest.Request(t, 2))
	clustertest.MustTalk(t, one.Info.Nodes[0], "panic-at-stop")
	p.Down(t.Context(), pool.ByID(nil), false)
	if n, idle := len(clustertest.Clusters(p)), p.IdleFor(); n != 2 || idle != 0 {
		t.Errorf("while leased: %d clusters, idle for %v", n, idle)
	}
	clustertest.Release(t, one)
	begin := time.Now()
	clustertest.Release(t, two)
	p.Down(t.Context(), func(i lease.Info) bool { return len(i.Nodes) == 2 }, false)
	if infos := clustertest.Clusters(p); len(infos) != 1 || infos[0].ID != one.Info.ID || p.Crash() != nil {
		t.Errorf("left: %+v; crash: %+v", infos, p.Crash())
	}
	if idle := p.IdleFor(); idle <= 0 || idle > time.Since(begin) {
		t.Errorf("IdleFor() = %v, %v after the last release", idle, time.Since(begin))
	}
	if ended := p.Down(t.Context(), pool.ByID(nil), false); !slices.Equal(ended, []lease.Ended{{Cluster: one.Info.ID}}) {
		t.Errorf("Down() = %+v", ended)
	}
	if crash := p.Crash(); crash == nil || !crash.Fails || crash.Node != "node-1" || !strings.Contains(crash.Diagnosis.Error(), "panic: at stop") {
		t.Errorf("Crash() = %+v", crash)
	}
}

// TestClose closes a pool while it is in use.
func TestClose(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		l := clustertest.Acquire(t, o, clustertest.Request(t, 2))
		waits := make(chan error, 1)
		go func() {
			_, err := o.Acquire(t.Context(), clustertest.Request(t, 2))
			waits <- err
		}()
		clustertest.Eventually(t, clustertest.WaitingFor(p, 1))
		starts := make(chan error, 1)
		go func() {
			a := clustertest.Request(t, 3)
			a.Groups[0].Program.Env["DIST_TEST_SLOW"] = "1h"
			_, err := o.Acquire(t.Context(), a)
			starts <- err
		}()
		clustertest.Eventually(t, func() string {
			if len(clustertest.Clusters(p)) == 2 {
				return ""
			}
			return "the start has not begun"
		})
		p.Close(t.Context())
		for _, c := range []chan error{waits, starts} {
			if err := <-c; clustertest.Code(err) != diagnostics.ClusterGone {
				t.Errorf("a lease that is waited for: %v", err)
			}
		}
		for _, n := range l.Info.Nodes {
			if syscall.Kill(n.PID, 0) == nil {
				t.Errorf("%s still runs", n.Name)
			}
		}
		if _, err := clustertest.Try(t.Context(), l, 0, fault.Restart); clustertest.Code(err) != diagnostics.ClusterGone {
			t.Errorf("Restart: %v", err)
		}
		clustertest.Release(t, l)
		if _, err := o.Acquire(t.Context(), clustertest.Request(t, 2)); clustertest.Code(err) != diagnostics.ClusterGone {
			t.Errorf("Acquire() = %v", err)
		}
	})
}
