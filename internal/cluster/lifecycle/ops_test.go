//go:build unix

package lifecycle_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/clustertest"
	_ "github.com/distkit/dist/internal/cluster/disk/fusefs" // the server of disks
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/clock"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestActs applies every operation to nodes.
func TestActs(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		l := clustertest.Acquire(t, o, clustertest.Request(t, 2))
		n := l.Info.Nodes[0]
		clustertest.MustTalk(t, n, "put kept")
		if s := clustertest.Act(t, l, 0, fault.Kill); s.Up || s.Reason != "killed by the test" {
			t.Errorf("killed: %+v", s)
		}
		if _, err := clustertest.Talk(n, "get"); err == nil {
			t.Error("a killed node answers")
		}
		if _, err := clustertest.Try(t.Context(), l, 0, fault.Pause); err == nil || !strings.Contains(err.Error(), "killed by the test") {
			t.Errorf("a killed node is paused: %v", err)
		}
		if errs, err := l.Health(t.Context(), nil); err != nil || errs[0] == nil || errs[1] != nil {
			t.Errorf("Health() = %v, %v", errs, err)
		}
		if s := clustertest.Act(t, l, 0, fault.Restart); !s.Up || s.PID == n.PID {
			t.Errorf("restarted: %+v", s)
		}
		if got := clustertest.MustTalk(t, n, "get"); got != "kept" {
			t.Errorf("a restarted node has the data %q", got)
		}
		if s := clustertest.Act(t, l, 0, fault.Pause); !s.Up || !s.Paused {
			t.Errorf("paused: %+v", s)
		}
		if s := clustertest.Act(t, l, 0, fault.Resume); !s.Up || s.Paused {
			t.Errorf("resumed: %+v", s)
		}
		clustertest.Act(t, l, 0, fault.Pause)
		if s := clustertest.Act(t, l, 0, fault.Restart); !s.Up || s.Paused { // a paused one stops gracefully, too
			t.Errorf("restarted: %+v", s)
		}
		if s := clustertest.Act(t, l, 1, fault.Stop); s.Up || s.Reason != "stopped by the test" {
			t.Errorf("stopped: %+v", s)
		}
		if _, err := l.Look(2); err == nil {
			t.Error("there is a third node")
		}
		if _, err := clustertest.Try(t.Context(), l, 0, "eat"); err == nil {
			t.Error("an unknown action is done")
		}
		if r := clustertest.Release(t, l); len(r.Problems) > 0 {
			t.Errorf("report: %+v", r)
		}
		if r := clustertest.Release(t, l); r.Problems != nil {
			t.Errorf("the second time: %+v", r)
		}
		if _, err := l.Look(0); err == nil {
			t.Error("Look() after Release")
		}
		if _, err := clustertest.Try(t.Context(), l, 0, fault.Kill); err == nil {
			t.Error("Act() after Release")
		}
		if _, err := l.Health(t.Context(), nil); err == nil {
			t.Error("Health() after Release")
		}
	})
}

// TestRestartAs has nodes run another program, for as long as the lease lasts.
func TestRestartAs(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, reset := range []string{"restart", "none"} {
		t.Run(reset, func(t *testing.T) {
			clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
				a := clustertest.Request(t, 2)
				a.Groups[0].Program.Reset.Mode = reset
				l := clustertest.Acquire(t, o, a)
				next := lease.As{Dir: "/", Ready: clustertest.WaitTimeout, Grace: clustertest.WaitTimeout}
				as := func(program *config.Program) (lease.State, error) {
					next.Program = program
					r, err := l.Do(t.Context(), clustertest.RestartAs(next))
					return r.State, err
				}
				n := l.Info.Nodes[0]
				clustertest.MustTalk(t, n, "put kept")
				wider, other := clustertest.Program(), clustertest.Program()
				wider.Name, wider.Ports = "wider", []string{"main", "more"}
				other.Name, other.Ports = "other", []string{"else"}
				for program, want := range map[*config.Program]string{
					wider: "the ports more, for which", other: "does not have the ports main of kv", nil: "no program",
				} {
					if _, err := as(program); err == nil || !strings.Contains(err.Error(), want) {
						t.Errorf("got %v, want %q", err, want)
					}
				}
				if s, err := l.Look(0); err != nil || s.PID != n.PID || s.As != "" || !s.Up {
					t.Errorf("after what cannot be: %+v, %v", s, err)
				}
				version := clustertest.Program()
				version.Name, version.Env["DIST_TEST_VERSION"] = "next", "2"
				if s, err := as(version); err != nil || !s.Up || s.PID == n.PID || s.As != "next" {
					t.Fatalf("RestartAs() = %+v, %v", s, err)
				}
				if v, data := clustertest.MustTalk(t, n, "version"), clustertest.MustTalk(t, n, "get"); v != "2" || data != "kept" {
					t.Errorf("it is version %q with data %q", v, data)
				}
				clustertest.Act(t, l, 0, fault.Kill)
				if s := clustertest.Act(t, l, 0, fault.Restart); s.As != "next" || clustertest.MustTalk(t, n, "version") != "2" {
					t.Errorf("restarted: %+v", s)
				}
				clustertest.Release(t, l)
				if _, err := l.Do(t.Context(), clustertest.RestartAs(next)); err == nil {
					t.Error("RestartAs() after Release")
				}
				clustertest.Eventually(t, func() string { // in the background, without a next lease
					for _, n := range clustertest.Clusters(p)[0].Nodes {
						if !n.Up || n.As != "" {
							return fmt.Sprintf("%+v", n)
						}
					}
					return ""
				})
				l = clustertest.Acquire(t, o, a)
				n = l.Info.Nodes[0]
				want := map[string]string{"restart": "", "none": "kept"}[reset]
				if v, data := clustertest.MustTalk(t, n, "version"), clustertest.MustTalk(t, n, "get"); v != "" || data != want || !l.Info.Reused || n.As != "" {
					t.Errorf("the next lease: version %q with data %q; want %q: %+v", v, data, want, l.Info)
				}
				// Tests that share the cluster must not change it.
				clustertest.Release(t, l)
				a.Shared = true
				l = clustertest.Acquire(t, o, a)
				if _, err := as(version); err == nil || !strings.Contains(err.Error(), "must not be marked shared") {
					t.Errorf("while shared: %v", err)
				}
			})
		})
	}
}

func TestUntilHealthy(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, _ *pool.Pool) {
		l := clustertest.Acquire(t, o, clustertest.Request(t, 2))
		clustertest.Act(t, l, 1, fault.Kill)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if errs := l.UntilHealthy(ctx, []int{1}); len(errs) != 1 || errs[0] == nil {
			t.Errorf("a node that stays down: %v", errs)
		}
		done := make(chan []error, 1)
		go func() { done <- l.UntilHealthy(t.Context(), nil) }()
		clustertest.Act(t, l, 1, fault.Restart)
		if errs := <-done; len(errs) != 2 || errors.Join(errs...) != nil {
			t.Errorf("a node that is restarted: %v", errs)
		}
		clustertest.Talk(l.Info.Nodes[0], "exit 4")
		l.Do(t.Context(), lease.Op{Kind: lease.Wait})
		if errs := l.UntilHealthy(t.Context(), nil); clustertest.Code(errs[0]) != diagnostics.NodeExit || errs[1] != nil {
			t.Errorf("a node that has exited: %v", errs)
		}
	})
}

func TestNetworkFaults(t *testing.T) {
	t.Parallel()
	p := clustertest.NewPool(t)
	a := clustertest.Request(t, 1)
	a.Faults, a.Network.Faults = true, "links"
	l := clustertest.Acquire(t, p, a)
	f, err := l.Network, l.NoNetwork
	if err != nil || f == nil {
		t.Fatalf("Network = %v, %v", f, err)
	}
	const delay = 100 * time.Millisecond
	if err := f.Set(map[network.Pair]network.Condition{{From: -1, To: 0}: {Delay: delay}}); err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	if pid := clustertest.MustTalk(t, l.Info.Nodes[0], "pid"); pid == "" || time.Since(begin) < delay {
		t.Errorf("got %q after %v, want a delay of %v", pid, time.Since(begin), delay)
	}
}

func TestDisks(t *testing.T) {
	t.Parallel()
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	p := clustertest.NewPool(t)
	a := clustertest.Request(t, 1)
	a.Disks = true
	l := clustertest.Acquire(t, p, a)
	n := l.Info.Nodes[0]
	do := func(op lease.Op) lease.Reply {
		t.Helper()
		r, err := l.Do(t.Context(), op)
		if err != nil {
			t.Fatalf("%s node-1: %v", op.Kind, err)
		}
		return r
	}
	set := func(faults ...volume.Fault) {
		t.Helper()
		do(lease.Op{Kind: lease.Check})
		do(lease.Op{Kind: lease.SetDiskFaults, DiskFaults: faults})
	}
	clustertest.MustTalk(t, n, "put not synced")
	if r := do(lease.Op{Kind: lease.DiskMatch, Name: "date"}); r.Found || !slices.Contains(r.Names, "data") {
		t.Errorf("DiskMatch: %t, %q", r.Found, r.Names)
	}
	if lost := do(clustertest.Op(0, fault.PowerOff)).Lost; !strings.Contains(lost.String(), "data") {
		t.Errorf("PowerOff: %v", lost)
	}
	clustertest.Act(t, l, 0, fault.Restart)
	if got := clustertest.MustTalk(t, n, "get"); got != "" {
		t.Errorf("%q has survived the power failure", got)
	}

	set(volume.Fault{ID: 1, Ops: volume.Write, Errno: syscall.EIO})
	got := clustertest.MustTalk(t, n, "put x")
	if hits := do(lease.Op{Kind: lease.DiskHits, ID: 1}).Hits; !strings.Contains(got, syscall.EIO.Error()) || hits < 1 {
		t.Errorf("a write to a failing disk: %q, %d hits", got, hits)
	}
	set(volume.Fault{ID: 2, Ops: volume.Write, At: 1})
	clustertest.Talk(n, "put x")
	exit := do(lease.Op{Kind: lease.Wait}).Exit.Status
	if r := do(lease.Op{Kind: lease.DiskCrash, ID: 2}); exit.Signal != "killed" || !r.Found || !strings.Contains(r.Crash.Before, "data") {
		t.Errorf("Wait: %v; DiskCrash: %+v, %t", &exit, r.Crash, r.Found)
	}
	if r := clustertest.Release(t, l); len(r.Problems) > 0 {
		t.Errorf("report: %+v", r)
	}
}

// TestClock checks that a changed clock lasts as long as its lease.
func TestClock(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, _ *pool.Pool) {
		a := clustertest.Request(t, 1)
		a.Groups[0].Program.Reset.Mode = "none"
		l := clustertest.Acquire(t, o, a)
		if r, err := l.Do(t.Context(), lease.Op{Kind: lease.Clock}); err != nil || r.Clock.Started != 0 {
			t.Errorf("Clock() = %+v, %v", r.Clock, err)
		}
		if err := clock.Try(); err != nil {
			t.Skip(err)
		}
		ahead := func(l *lease.Lease) time.Duration {
			now, err := time.Parse(time.RFC3339, clustertest.MustTalk(t, l.Info.Nodes[0], "now"))
			if err != nil {
				t.Fatal(err)
			}
			return time.Until(now).Round(time.Hour)
		}
		set := clock.Request{Set: &clock.Setting{Offset: time.Hour}}
		if r, err := l.Do(t.Context(), lease.Op{Kind: lease.Clock, Clock: set}); err != nil || r.Clock.Started != 1 || ahead(l) != time.Hour {
			t.Errorf("Clock() = %+v, %v; the node is %v ahead", r.Clock, err, ahead(l))
		}
		clustertest.Release(t, l)
		if d := ahead(clustertest.Acquire(t, o, a)); d != 0 {
			t.Errorf("the next lease's node is %v ahead", d)
		}
	})
}
