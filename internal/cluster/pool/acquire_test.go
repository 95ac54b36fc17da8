//go:build unix

package pool_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestExclusive: leases are given in order, one at a time, and each begins with
// fresh data and healthy nodes.
func TestExclusive(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		first := clustertest.Acquire(t, o, clustertest.Request(t, 2))
		if i := first.Info; i.Reused || len(i.Nodes) != 2 || i.Program != "kv" || i.Build == "" || !i.Nodes[1].Up {
			t.Errorf("the first lease's cluster: %+v", i)
		}
		var (
			mu    sync.Mutex
			order []int
			wg    sync.WaitGroup
			holds int
		)
		for i := range 4 {
			wg.Go(func() {
				a := clustertest.Request(t, 2)
				a.Who = fmt.Sprint("Test", i)
				l, err := o.Acquire(t.Context(), a)
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				order = append(order, i)
				holds++
				if holds > 1 {
					t.Error("two have it at the same time")
				}
				mu.Unlock()
				for _, n := range l.Info.Nodes {
					if got := clustertest.MustTalk(t, n, "get"); got != "" {
						t.Errorf("%s has the data %q", n.Name, got)
					}
					clustertest.MustTalk(t, n, fmt.Sprint("put ", i))
				}
				if !l.Info.Reused || l.Info.ID != first.Info.ID || l.Info.Nodes[0].Addr["main"] != first.Info.Nodes[0].Addr["main"] {
					t.Errorf("not the same cluster: %+v", l.Info)
				}
				if i == 1 { // a broken cluster is repaired for the next lease
					clustertest.Act(t, l, 0, fault.Kill)
					clustertest.Act(t, l, 1, fault.Pause)
				}
				mu.Lock()
				holds--
				mu.Unlock()
				clustertest.Release(t, l)
			})
			clustertest.Eventually(t, clustertest.WaitingFor(p, i+1))
		}
		clustertest.MustTalk(t, first.Info.Nodes[0], "put first")
		clustertest.Release(t, first)
		wg.Wait()
		if !slices.IsSorted(order) || len(order) != 4 {
			t.Errorf("order %v", order)
		}
		if infos := clustertest.Clusters(p); len(infos) != 1 || len(infos[0].Leases) > 0 {
			t.Errorf("clusters: %+v", infos)
		}
	})
}

// TestShared: shared requests use the cluster together, with its existing data, unless an earlier request is waiting for
// exclusive use.
func TestShared(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		shared := clustertest.Request(t, 2)
		shared.Shared = true
		a := clustertest.Acquire(t, o, shared)
		clustertest.MustTalk(t, a.Info.Nodes[0], "put kept")
		b := clustertest.Acquire(t, o, shared)
		if a.Info.ID != b.Info.ID || !b.Info.Reused {
			t.Errorf("not the same cluster: %+v", b.Info)
		}
		if got := clustertest.MustTalk(t, b.Info.Nodes[0], "get"); got != "kept" {
			t.Errorf("data %q, want those of the other lease", got)
		}
		for _, action := range []lease.Kind{fault.Kill, fault.Stop, fault.Restart, fault.Pause, fault.Resume} {
			if _, err := clustertest.Try(t.Context(), b, 0, action); err == nil || !strings.Contains(err.Error(), "must not be marked shared") {
				t.Errorf("%s of a shared node: %v", action, err)
			}
		}
		got := make(chan string, 3)
		var wg sync.WaitGroup
		for i, who := range []string{"alone", "shared"} {
			wg.Go(func() {
				ask := clustertest.Request(t, 2)
				ask.Who, ask.Shared = who, who == "shared"
				l, err := o.Acquire(t.Context(), ask)
				if err != nil {
					t.Error(err)
					return
				}
				got <- who + " " + clustertest.MustTalk(t, l.Info.Nodes[0], "get")
				clustertest.MustTalk(t, l.Info.Nodes[0], "put "+who)
				clustertest.Release(t, l)
			})
			clustertest.Eventually(t, clustertest.WaitingFor(p, i+1))
		}
		clustertest.Release(t, a)
		if len(got) > 0 {
			t.Error("somebody has it alone while another has it")
		}
		clustertest.Release(t, b)
		wg.Wait()
		if x, y := <-got, <-got; x != "alone " || y != "shared alone" {
			t.Errorf("got %q and %q", x, y)
		}
	})
}

// TestUp: a cluster that was only started has fresh data for its first lease, and is not restarted for it.
func TestUp(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		i, err := p.Up(t.Context(), clustertest.Request(t, 2))
		if err != nil || len(i.Leases) > 0 {
			t.Fatalf("Up() = %+v, %v", i, err)
		}
		a := clustertest.Request(t, 2)
		a.Cluster = i.ID
		l := clustertest.Acquire(t, o, a)
		if l.Info.Nodes[0].PID != i.Nodes[0].PID || !l.Info.Reused {
			t.Errorf("it was started again: %+v", l.Info)
		}
		clustertest.Release(t, l)
		if l = clustertest.Acquire(t, o, a); l.Info.Nodes[0].PID == i.Nodes[0].PID {
			t.Error("the second lease has used nodes")
		}
		clustertest.Release(t, l)
		a.Shared = true // or its data would not outlast it
		l = clustertest.Acquire(t, o, a)
		clustertest.MustTalk(t, l.Info.Nodes[0], "put kept")
		clustertest.Release(t, l)
		if again, err := p.Up(t.Context(), clustertest.Request(t, 2)); err != nil || again.ID != i.ID {
			t.Errorf("Up() of what is up = %+v, %v", again, err)
		}
		if got := clustertest.MustTalk(t, l.Info.Nodes[0], "get"); got != "kept" {
			t.Errorf("Up() of what is up has left the data %q", got)
		}
		a.Groups[0].Nodes = 3
		if _, err := o.Acquire(t.Context(), a); clustertest.Code(err) != diagnostics.ClusterUnfit || !strings.Contains(err.Error(), "too small: 2 nodes, 3 asked for") {
			t.Errorf("a cluster that is too small: %v", err)
		}
	})
}

func TestKeptClusterIsResetWhenReleased(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		info, err := p.Up(t.Context(), clustertest.Request(t, 1))
		if err != nil {
			t.Fatal(err)
		}
		r := clustertest.Request(t, 1)
		r.Cluster = info.ID
		l := clustertest.Acquire(t, o, r)
		used := l.Info.Nodes[0]
		clustertest.MustTalk(t, used, "put old")
		clustertest.Release(t, l)
		var idle lease.NodeInfo
		clustertest.Eventually(t, func() string {
			if idle = clustertest.Clusters(p)[0].Nodes[0]; !idle.Up || idle.PID == used.PID {
				return "the idle node has not been restarted"
			}
			return ""
		})
		next := clustertest.Acquire(t, o, r).Info.Nodes[0]
		if next.PID != idle.PID {
			t.Error("the next lease has waited for another start")
		}
		if got := clustertest.MustTalk(t, next, "get"); got == "old" {
			t.Error("the next lease has the data of the last")
		}
	})
}

// TestAbandoned: a request that stops waiting is told which requests were ahead of it, and no longer blocks other requests.
func TestAbandoned(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		l := clustertest.Acquire(t, o, clustertest.Request(t, 1))
		announced := make(chan string, 1)
		impatient := clustertest.Request(t, 1)
		impatient.Who = "the impatient one"
		ctx, cancel := context.WithCancel(t.Context())
		impatient.Announce = func(reason string) {
			announced <- reason
			cancel()
		}
		_, err := o.Acquire(ctx, impatient)
		if clustertest.Code(err) != diagnostics.ClusterBusy {
			t.Errorf("Acquire() = %v", err)
		}
		select {
		case reason := <-announced:
			if !strings.Contains(reason, "is leased: "+t.Name()+" has held it for") {
				t.Errorf("announced: %s", reason)
			}
		case <-time.After(clustertest.WaitTimeout):
			t.Error("nothing was announced")
		}
		ctx, cancel = context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		_, err = o.Acquire(ctx, impatient)
		if d := (*diagnostics.Diagnosis)(nil); clustertest.Code(err) != diagnostics.ClusterBusy || errors.As(err, &d) && !strings.Contains(d.Error(), t.Name()+" has held it for") {
			t.Errorf("Acquire() = %v", err)
		}
		clustertest.Eventually(t, clustertest.WaitingFor(p, 0))
		clustertest.Release(t, l)
		clustertest.Release(t, clustertest.Acquire(t, o, clustertest.Request(t, 1)))
	})
}

// TestAbandon checks that a waiting lease gets a new cluster when the holder's is abandoned.
func TestAbandon(t *testing.T) {
	t.Parallel()
	p := clustertest.NewPool(t)
	l := clustertest.Acquire(t, p, clustertest.Request(t, 1))
	clustertest.Act(t, l, 0, fault.Kill) // nothing else is going to stop it
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		if next, err := p.Acquire(t.Context(), clustertest.Request(t, 1)); err != nil || next.Info.ID == l.Info.ID {
			t.Errorf("Acquire() = %v, or has the abandoned cluster", err)
		}
	})
	clustertest.Eventually(t, clustertest.WaitingFor(p, 1))
	l.Abandon()
}

// TestStartFails: if one node fails to start, there is no cluster, and the next request tries again.
func TestStartFails(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		broken := filepath.Join(t.TempDir(), "broken")
		a := clustertest.Request(t, 3)
		a.Groups[0].Program.Env["DIST_TEST_BROKEN"] = broken
		if err := os.WriteFile(broken, []byte("node-2"), 0o600); err != nil {
			t.Fatal(err)
		}
		begin := time.Now()
		_, err := o.Acquire(t.Context(), a)
		if err == nil || !strings.Contains(clustertest.Diagnosed(err), "broken on purpose") {
			t.Errorf("Acquire() = %v", err)
		}
		if d := time.Since(begin); d > clustertest.WaitTimeout/2 {
			t.Errorf("it took %v", d)
		}
		if infos := clustertest.AllClusters(p); len(infos) > 0 {
			t.Errorf("clusters: %+v", infos)
		}
		os.Remove(broken)
		l := clustertest.Acquire(t, o, a)
		if l.Info.Reused {
			t.Error("what had not started is reused")
		}
	})
}

// TestAbandonedStart: a start that its lease gives up leaves nothing, and the
// next lease has a cluster.
func TestAbandonedStart(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		a := clustertest.Request(t, 2)
		a.Groups[0].Program.Env["DIST_TEST_SLOW"] = "1h"
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			_, err := o.Acquire(ctx, a)
			done <- err
		}()
		clustertest.Eventually(t, func() string {
			infos := clustertest.Clusters(p)
			if len(infos) == 1 && infos[0].Nodes[0].Log != "" {
				return ""
			}
			return "the start has not begun"
		})
		cancel()
		if err := <-done; err == nil {
			t.Error("there is a lease")
		}
		clustertest.Eventually(t, func() string {
			if n := len(clustertest.AllClusters(p)); n > 0 {
				return fmt.Sprintf("%d clusters are left", n)
			}
			return ""
		})
		a.Groups[0].Start = 100 * time.Millisecond
		if _, err := o.Acquire(t.Context(), a); err == nil {
			t.Error("there is a lease")
		}
		delete(a.Groups[0].Program.Env, "DIST_TEST_SLOW")
		a.Groups[0].Start = clustertest.WaitTimeout
		clustertest.Acquire(t, o, a)
	})
}

// TestStuck: if nodes do not become ready on the data that a lease has left, they are replaced by a new cluster, even if they
// use up the whole start timeout.
func TestStuck(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	e := process.New()
	t.Cleanup(func() { e.Close() })
	p := pool.New(e)
	t.Cleanup(func() { p.Close(context.Background()) })
	// The node that is not ready uses up this limit, which also has to be enough for healthy nodes on a busy machine.
	const limit = 8 * time.Second
	a := clustertest.Request(t, 2)
	a.Groups[0].Program.Reset.Mode = "none"
	a.Groups[0].Start, a.Groups[0].Ready = limit, limit
	l := clustertest.Acquire(t, p, a)
	clustertest.MustTalk(t, l.Info.Nodes[0], "put of another version")
	clustertest.Act(t, l, 0, fault.Stop)
	clustertest.Release(t, l)

	l = clustertest.Acquire(t, p, a)
	if got := clustertest.MustTalk(t, l.Info.Nodes[0], "get"); got != "" || l.Info.Reused {
		t.Errorf("a new cluster has the data %q: %+v", got, l.Info)
	}
	clustertest.Release(t, l)
}
