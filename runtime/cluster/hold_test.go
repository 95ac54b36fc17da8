//go:build unix

package cluster_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/config"
	_ "github.com/distkit/dist/disk" // the server of disks
	"github.com/distkit/dist/internal/clock"
	"github.com/distkit/dist/runtime/cluster"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/events"
	"github.com/distkit/dist/runtime/network"
	"github.com/distkit/dist/runtime/volume"
	"github.com/distkit/dist/runtime/wire"
)

// TestProgramHold checks what a Hold says about nodes that run a program and have no special network or disks.
func TestProgramHold(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	k, _ := newKeeper(t)
	a := testAsk(t, 1)
	a.Groups[0].Program.Failpoints = true
	l := mustHold(t, k, a)
	if names := l.FailpointNames(ctx, 0); !slices.Equal(names, []string{"beforeSave"}) {
		t.Errorf("FailpointNames() = %q", names)
	}
	if _, err := call(ctx, l, 0, "names", ""); err == nil || !strings.Contains(err.Error(), "runs program kv") {
		t.Errorf("Call() = %v", err)
	}
	if err := l.Barrier(ctx, "", "b"); !errors.Is(err, cluster.ErrNoBarriers) {
		t.Errorf("Barrier() = %v", err)
	}
	if f, err := l.Faults(); f != nil || err != nil {
		t.Errorf("Faults() = %v, %v", f, err)
	}

	_, powerOff := l.PowerOff(ctx, 0, 1)
	_, _, match := l.DiskMatch(0, "data")
	for i, err := range []error{l.CheckDisk(0), l.SetDiskFaults(0, nil), powerOff, match} {
		if !errors.Is(err, cluster.ErrNoDisks) {
			t.Errorf("disk method %d: %v", i, err)
		}
	}
	if _, fired := l.DiskCrash(0, 1); fired || l.DiskHits(0, 1) != -1 {
		t.Errorf("without a disk: fired %t, %d hits", fired, l.DiskHits(0, 1))
	}

	n := l.Info().Nodes[0]
	if d := l.Dump(ctx, 0, 0); d.PID != n.PID || d.Silent != "runs kv (node-1.log)" || len(d.Log) != 1 {
		t.Errorf("Dump() = %+v", d)
	}
	if d := cluster.DumpOf(n, act(t, l, 0, cluster.Kill)); d.Node != "node-1" || d.Silent != "has exited; it ran kv" {
		t.Errorf("DumpOf() = %+v", d)
	}
}

func TestNetworkFaults(t *testing.T) {
	t.Parallel()
	k, _ := newKeeper(t)
	a := testAsk(t, 1)
	a.Faults, a.Network.Faults = true, "links"
	l := mustHold(t, k, a)
	f, err := l.Faults()
	if err != nil || f == nil {
		t.Fatalf("Faults() = %v, %v", f, err)
	}
	const delay = 100 * time.Millisecond
	if err := f.Set(map[network.Pair]network.Condition{{From: -1, To: 0}: {Delay: delay}}); err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	if pid := mustTalk(t, l.Info().Nodes[0], "pid"); pid == "" || time.Since(begin) < delay {
		t.Errorf("got %q after %v, want a delay of %v", pid, time.Since(begin), delay)
	}
}

func TestDisks(t *testing.T) {
	t.Parallel()
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	k, _ := newKeeper(t)
	a := testAsk(t, 1)
	a.Disks = true
	l := mustHold(t, k, a)
	n := l.Info().Nodes[0]
	set := func(faults ...volume.Fault) {
		t.Helper()
		if err := errors.Join(l.CheckDisk(0), l.SetDiskFaults(0, faults)); err != nil {
			t.Fatal(err)
		}
	}
	mustTalk(t, n, "put not synced")
	if ok, names, err := l.DiskMatch(0, "date"); ok || err != nil || !slices.Contains(names, "data") {
		t.Errorf("DiskMatch() = %t, %q, %v", ok, names, err)
	}
	if lost, err := l.PowerOff(t.Context(), 0, 1); err != nil || !strings.Contains(lost.String(), "data") {
		t.Errorf("PowerOff() = %v, %v", lost, err)
	}
	act(t, l, 0, cluster.Restart)
	if got := mustTalk(t, n, "get"); got != "" {
		t.Errorf("%q has survived the power failure", got)
	}

	set(volume.Fault{ID: 1, Ops: volume.Write, Errno: syscall.EIO})
	if got := mustTalk(t, n, "put x"); !strings.Contains(got, syscall.EIO.Error()) || l.DiskHits(0, 1) < 1 {
		t.Errorf("a write to a failing disk: %q, %d hits", got, l.DiskHits(0, 1))
	}
	set(volume.Fault{ID: 2, Ops: volume.Write, At: 1})
	talk(n, "put x")
	exit, err := l.Wait(t.Context(), 0)
	if crash, fired := l.DiskCrash(0, 2); err != nil || exit.Signal != "killed" || !fired || !strings.Contains(crash.Before, "data") {
		t.Errorf("Wait() = %v, %v; DiskCrash() = %+v, %t", &exit, err, crash, fired)
	}
	if r := mustRelease(t, l); len(r.Problems) > 0 {
		t.Errorf("report: %+v", r)
	}
}

// TestClock checks that a changed clock lasts as long as its lease.
func TestClock(t *testing.T) {
	bothWays(t, func(t *testing.T, o cluster.Owner, _ *cluster.Keeper) {
		a := testAsk(t, 1)
		a.Groups[0].Program.Reset.Mode = "none"
		l := mustLease(t, o, a).(fullLease)
		if s, err := l.Clock(t.Context(), clock.Request{}); err != nil || s.Started != 0 {
			t.Errorf("Clock() = %+v, %v", s, err)
		}
		if err := clock.Try(); err != nil {
			t.Skip(err)
		}
		ahead := func(l cluster.Lease) time.Duration {
			now, err := time.Parse(time.RFC3339, mustTalk(t, l.Info().Nodes[0], "now"))
			if err != nil {
				t.Fatal(err)
			}
			return time.Until(now).Round(time.Hour)
		}
		if s, err := l.Clock(t.Context(), clock.Request{Set: &clock.Setting{Offset: time.Hour}}); err != nil || s.Started != 1 || ahead(l) != time.Hour {
			t.Errorf("Clock() = %+v, %v; the node is %v ahead", s, err, ahead(l))
		}
		mustRelease(t, l)
		if d := ahead(mustLease(t, o, a)); d != 0 {
			t.Errorf("the next lease's node is %v ahead", d)
		}
	})
}

// TestAbandon checks that a waiting lease gets a new cluster when the holder's is abandoned.
func TestAbandon(t *testing.T) {
	t.Parallel()
	k, _ := newKeeper(t)
	l := mustHold(t, k, testAsk(t, 1))
	act(t, l, 0, cluster.Kill) // nobody is going to stop it
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		if next, err := k.Lease(t.Context(), testAsk(t, 1)); err != nil || next.Info().ID == l.Info().ID {
			t.Errorf("Lease() = %v, or has the abandoned cluster", err)
		}
	})
	eventually(t, waitingFor(k, 1))
	l.Abandon()
}

// TestRetire checks that only idle clusters that match are retired, and that a crash at that time is kept.
func TestRetire(t *testing.T) {
	t.Parallel()
	k, _ := newKeeper(t)
	<-k.Guard()
	one, two := mustLease(t, k, testAsk(t, 1)), mustLease(t, k, testAsk(t, 2))
	mustTalk(t, one.Info().Nodes[0], "panic-at-stop")
	k.Retire(t.Context(), nil)
	if n, idle := len(k.Clusters()), k.Idle(); n != 2 || idle != 0 {
		t.Errorf("while leased: %d clusters, idle for %v", n, idle)
	}
	mustRelease(t, one)
	begin := time.Now()
	mustRelease(t, two)
	k.Retire(t.Context(), func(i cluster.Info) bool { return len(i.Nodes) == 2 })
	if infos := k.Clusters(); len(infos) != 1 || infos[0].ID != one.Info().ID || k.Crash() != nil {
		t.Errorf("left: %+v; crash: %+v", infos, k.Crash())
	}
	if idle := k.Idle(); idle <= 0 || idle > time.Since(begin) {
		t.Errorf("Idle() = %v, %v after the last release", idle, time.Since(begin))
	}
	if ended := k.Down(t.Context(), nil, false); !slices.Equal(ended, []cluster.Ended{{Cluster: one.Info().ID}}) {
		t.Errorf("Down() = %+v", ended)
	}
	if p := k.Crash(); p == nil || !p.Fails || p.Node != "node-1" || !strings.Contains(p.Diagnosis.Error(), "panic: at stop") {
		t.Errorf("Crash() = %+v", p)
	}
}

func TestUntilHealthy(t *testing.T) {
	bothWays(t, func(t *testing.T, o cluster.Owner, _ *cluster.Keeper) {
		l := mustLease(t, o, testAsk(t, 2))
		act(t, l, 1, cluster.Kill)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if errs := cluster.UntilHealthy(ctx, l, []int{1}); len(errs) != 1 || errs[0] == nil {
			t.Errorf("a node that stays down: %v", errs)
		}
		done := make(chan []error, 1)
		go func() { done <- cluster.UntilHealthy(t.Context(), l, nil) }()
		act(t, l, 1, cluster.Restart)
		if errs := <-done; len(errs) != 2 || errors.Join(errs...) != nil {
			t.Errorf("a node that is restarted: %v", errs)
		}
		talk(l.Info().Nodes[0], "exit 4")
		l.Wait(t.Context(), 0)
		if errs := cluster.UntilHealthy(t.Context(), l, nil); code(errs[0]) != diagnostics.NodeExit || errs[1] != nil {
			t.Errorf("a node that has exited: %v", errs)
		}
	})
}

// TestAttached attaches to the nodes of another lease.
func TestAttached(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	k, e := newKeeper(t)
	running := mustLease(t, k, testAsk(t, 2))
	o := &cluster.Attached{Attach: &config.Attach{Name: "staging", Ready: config.Ready{TCP: "main"}}, Engine: e, Timeout: patience}
	for _, n := range running.Info().Nodes {
		o.Nodes = append(o.Nodes, n.Addr)
	}
	l := mustLease(t, o, testAsk(t, 2))
	if i := l.Info(); i.ID != "staging" || len(i.Nodes) != 2 || i.Nodes[1].Name != "node-2" {
		t.Fatalf("Info() = %+v", i)
	}
	_, kill := l.Act(ctx, 0, cluster.Kill)
	_, _, restart := l.RestartAs(ctx, 0, cluster.As{})
	_, wait := l.Wait(ctx, 0)
	for i, err := range []error{kill, restart, wait, l.Failpoint(ctx, 0, "beforeSave", "panic")} {
		if err == nil || !strings.Contains(err.Error(), "belongs to the attached cluster staging") {
			t.Errorf("method %d: %v", i, err)
		}
	}
	if s, err := l.State(ctx, 0); err != nil || !s.Up {
		t.Errorf("State() = %+v, %v", s, err)
	}
	act(t, running, 1, cluster.Kill)
	if errs, err := l.Health(ctx, nil); err != nil || errs[0] != nil || errs[1] == nil {
		t.Errorf("Health() = %v, %v", errs, err)
	}
	mustRelease(t, l)
	mustTalk(t, l.Info().Nodes[0], "get") // it still runs
	o.Timeout = 50 * time.Millisecond
	if _, err := o.Lease(ctx, testAsk(t, 2)); code(err) != diagnostics.ClusterUnreachable {
		t.Errorf("with a node that is down: %v", err)
	}
}

func TestAsk(t *testing.T) {
	a := testAsk(t, 1)
	a.Groups = append(a.Groups, cluster.Group{Name: "now", Nodes: 2}, cluster.Group{Name: "late", Nodes: 4, Late: true})
	if a.Size() != 7 || a.Spares() != 2 {
		t.Errorf("Size() = %d, Spares() = %d", a.Size(), a.Spares())
	}
	if a.Disks = true; a.Spares() != 0 {
		t.Errorf("Spares() = %d with disks", a.Spares())
	}
	if built, err := a.Build(t.Context(), nil, nil); err != nil || len(built) != 3 || built[0].Key == "" || built[1] != nil {
		t.Errorf("Build() = %v, %v", built, err)
	}
	a.Groups[0].Program.Command = []string{"/no/such/command"}
	if _, err := a.Build(t.Context(), nil, nil); code(err) == "" {
		t.Errorf("Build() of a missing command: %v", err)
	}
}

func TestDone(t *testing.T) {
	r := events.New(events.Header{})
	began := time.Now().Add(-time.Second)
	for want, err := range map[string]error{
		events.OK: nil, events.Error: errors.New("no"), events.Ended: context.Canceled,
		events.Lost: &cluster.LostError{}, events.Panic: &wire.PanicError{},
	} {
		e := cluster.Done(r, events.Event{Node: "node-1"}, began, err)
		if e.Outcome != want || e.Node != "node-1" || e.At != r.Since(began) || e.Dur < time.Second || (e.Error == "") != (err == nil) {
			t.Errorf("Done(%v) = %+v, want outcome %s", err, e, want)
		}
	}
}

func TestIdentity(t *testing.T) {
	id := cluster.GroupIdentity{Group: "db", Size: 2}
	if names := id.Names(); !slices.Equal(names, []string{"db-1", "db-2"}) || cluster.NodeName("", 2) != "node-3" {
		t.Errorf("Names() = %q, NodeName() = %q", names, cluster.NodeName("", 2))
	}
	if !new(cluster.EndReport).Clean() || (&cluster.EndReport{Calls: 1}).Clean() {
		t.Error("Clean() does not depend on the pending calls")
	}
}
