//go:build unix

package pool_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/core/coretest"
	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/core/pool"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestRetire checks that only idle clusters that match are retired, and that a crash at that time is kept.
func TestRetire(t *testing.T) {
	t.Parallel()
	p := coretest.NewPool(t)
	<-p.Host.Guard()
	one, two := coretest.Acquire(t, p, coretest.Request(t, 1)), coretest.Acquire(t, p, coretest.Request(t, 2))
	coretest.MustTalk(t, one.Info.Nodes[0], "panic-at-stop")
	p.Down(t.Context(), pool.ByID(nil), false)
	if n, idle := len(coretest.Clusters(p)), p.IdleFor(); n != 2 || idle != 0 {
		t.Errorf("while leased: %d clusters, idle for %v", n, idle)
	}
	coretest.Release(t, one)
	begin := time.Now()
	coretest.Release(t, two)
	p.Down(t.Context(), func(i lease.Info) bool { return len(i.Nodes) == 2 }, false)
	if infos := coretest.Clusters(p); len(infos) != 1 || infos[0].ID != one.Info.ID || p.Crash() != nil {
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
	coretest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		l := coretest.Acquire(t, o, coretest.Request(t, 2))
		waits := make(chan error, 1)
		go func() {
			_, err := o.Acquire(t.Context(), coretest.Request(t, 2))
			waits <- err
		}()
		coretest.Eventually(t, coretest.WaitingFor(p, 1))
		starts := make(chan error, 1)
		go func() {
			a := coretest.Request(t, 3)
			a.Groups[0].Program.Env["DIST_TEST_SLOW"] = "1h"
			_, err := o.Acquire(t.Context(), a)
			starts <- err
		}()
		coretest.Eventually(t, func() string {
			if len(coretest.Clusters(p)) == 2 {
				return ""
			}
			return "the start has not begun"
		})
		p.Close(t.Context())
		for _, c := range []chan error{waits, starts} {
			if err := <-c; coretest.Code(err) != diagnostics.ClusterGone {
				t.Errorf("a lease that is waited for: %v", err)
			}
		}
		for _, n := range l.Info.Nodes {
			if syscall.Kill(n.PID, 0) == nil {
				t.Errorf("%s still runs", n.Name)
			}
		}
		if _, err := l.Act(t.Context(), 0, lease.Restart); coretest.Code(err) != diagnostics.ClusterGone {
			t.Errorf("Restart: %v", err)
		}
		coretest.Release(t, l)
		if _, err := o.Acquire(t.Context(), coretest.Request(t, 2)); coretest.Code(err) != diagnostics.ClusterGone {
			t.Errorf("Acquire() = %v", err)
		}
	})
}
