//go:build unix

package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/core/coretest"
	"github.com/distkit/dist/internal/core/legacy/cluster"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/wire"
	distruntime "github.com/distkit/dist/runtime"
	"github.com/distkit/dist/runtime/diagnostics"
)

func init() {
	distruntime.Func("meet", func(ctx context.Context, name string) (bool, error) {
		return true, errors.Join(distruntime.Emit(ctx, name), distruntime.Self(ctx).Barrier(ctx, name))
	})
}

func TestKeeper(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	k, _ := newKeeper(t)
	<-k.Guard()
	l := mustLease(t, k, testAsk(t, 1))
	coretest.MustTalk(t, l.Info().Nodes[0], "panic-at-stop")
	if _, err := k.Up(ctx, testAsk(t, 2)); err != nil {
		t.Fatal(err)
	}
	k.Retire(ctx, func(i cluster.Info) bool { return len(i.Nodes) == 1 })
	if infos := k.Clusters(); len(infos) != 2 {
		t.Errorf("a cluster that is leased or does not match was retired: %+v", infos)
	}
	k.Retire(ctx, nil)
	if infos := k.Clusters(); len(infos) != 1 || k.Idle() != 0 {
		t.Errorf("Clusters() = %+v, Idle() = %v; want only the leased cluster", infos, k.Idle())
	}
	looked := false
	if _, err := l.Release(ctx, true, func(cluster.Report) { looked = true }); err != nil || !looked {
		t.Errorf("Release() = %v; look was called: %t", err, looked)
	}
	if _, err := l.State(ctx, 0); !errors.Is(err, cluster.ErrOver) {
		t.Errorf("after Release: %v", err)
	}
	if ended := k.Down(ctx, nil, false); !slices.Equal(ended, []cluster.Ended{{Cluster: l.Info().ID}}) {
		t.Errorf("Down() = %+v", ended)
	}
	if k.Crash() == nil || k.Idle() <= 0 {
		t.Errorf("Crash() = %+v, Idle() = %v", k.Crash(), k.Idle())
	}

	h := mustHold(t, k, testAsk(t, 1))
	act(t, h, 0, cluster.Kill) // nothing else is going to stop it
	h.Abandon()
	if infos := k.Clusters(); len(infos) > 0 {
		t.Errorf("after Abandon: %+v", infos)
	}
}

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
	if _, err := l.Call(ctx, 0, "call meet", cluster.MethodFunc+"meet", nil); err == nil || !strings.Contains(err.Error(), "runs program kv") {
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

func TestBinaryHold(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), coretest.Patience)
	defer cancel()
	k, e := newKeeper(t)
	k.Spares, k.Events = cluster.NewSpares(e, os.Environ), events.New(events.Header{})
	if err := k.Events.Open(filepath.Join(t.TempDir(), "events")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, p := range k.EndSpares(context.Background()) {
			t.Error(p.Diagnosis)
		}
		k.Events.Close()
	})
	a := testAsk(t, 2)
	a.Test, a.Groups[0].Program, a.Binary = t.Name(), nil, &cluster.Binary{Stop: coretest.Patience}
	a.Faults, a.Network.Faults = true, "links"
	l := mustHold(t, k, a)
	if f, err := l.Faults(); f == nil || err != nil {
		t.Errorf("Faults() = %v, %v", f, err)
	}
	l.Leave(0)
	if err := l.Join("", "all"); err != nil || !l.HasLeft(0) || l.HasLeft(1) {
		t.Fatalf("Join() = %v; HasLeft() = %t, %t", err, l.HasLeft(0), l.HasLeft(1))
	}
	name, err := wire.Marshal("all")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() {
		_, err := l.Call(cluster.WithStep(ctx), 1, "call meet", cluster.MethodFunc+"meet", name)
		done <- err
	}()
	if body, ok := l.Next(ctx, 1, " string"); !ok || !bytes.Equal(body, name) {
		t.Errorf("Next() = %q, %t", body, ok)
	}
	l.RecordPending()
	r, err := events.Open(k.Events.File())
	if err != nil || !slices.ContainsFunc(r.Events, func(e events.Event) bool { return e.Kind == events.Call && e.Test == t.Name() }) {
		t.Errorf("no pending call in %+v, %v", r, err)
	}
	if err := errors.Join(l.Barrier(ctx, "", "all"), <-done); err != nil {
		t.Error(err)
	}
}

func TestSpares(t *testing.T) {
	t.Parallel()
	env := os.Environ()
	k, e := newKeeper(t)
	p := cluster.NewSpares(e, func() []string { return env })
	k.Spares = p
	defer k.EndSpares(t.Context())
	want := func(after string, n int) {
		t.Helper()
		if usable := p.Usable(9, false); usable != n || p.Clean() != 0 || p.IsChanged() {
			t.Errorf("after %s: Usable() = %d, want %d; Clean() = %d, IsChanged() = %t", after, usable, n, p.Clean(), p.IsChanged())
		}
	}
	p.WarmFirst(coretest.Patience)
	want("WarmFirst", 1)
	p.Warm(2, 9, coretest.Patience, true)
	p.WarmNow()
	want("WarmNow", 2)
	if err := p.Await(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.GiveUp()
	want("GiveUp", 0)
	env = append(os.Environ(), "DIST_TEST_VERSION=2")
	if !p.IsChanged() {
		t.Error("IsChanged() = false after a change")
	}
}

func TestAttached(t *testing.T) {
	t.Parallel()
	k, e := newKeeper(t)
	running := mustLease(t, k, testAsk(t, 1))
	o := &cluster.Attached{Attach: &config.Attach{Name: "staging", Ready: config.Ready{TCP: "main"}}, Engine: e, Timeout: coretest.Patience}
	o.Nodes = append(o.Nodes, running.Info().Nodes[0].Addr)
	if i := mustLease(t, o, testAsk(t, 1)).Info(); i.ID != "staging" {
		t.Errorf("Info() = %+v", i)
	}
	act(t, running, 0, cluster.Kill)
	o.Timeout = 50 * time.Millisecond
	if l, err := o.Lease(t.Context(), testAsk(t, 1)); l != nil || coretest.Code(err) != diagnostics.ClusterUnreachable {
		t.Errorf("with a node that is down: %v, %v", l, err)
	}
}
