//go:build unix

package cluster_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	distruntime "github.com/distkit/dist/runtime"
	"github.com/distkit/dist/runtime/cluster"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/events"
	"github.com/distkit/dist/runtime/wire"
)

func init() {
	distruntime.Func("meet", meet)
	distruntime.Func("names", func(ctx context.Context, _ string) ([]string, error) { return distruntime.Self(ctx).Names(), nil })
	distruntime.Func("block", block)
}

// meet waits at a barrier. Without a name, it fails instead.
func meet(ctx context.Context, name string) (bool, error) {
	if name == "" {
		return false, errors.New("no barrier")
	}
	return true, distruntime.Self(ctx).Barrier(ctx, name)
}

// block emits its argument, and waits until the call is canceled.
func block(ctx context.Context, v string) (bool, error) {
	err := distruntime.Emit(ctx, v)
	if err == nil {
		<-ctx.Done()
	}
	return false, err
}

// binaryKeeper returns a Keeper that can start nodes of the test binary.
func binaryKeeper(t *testing.T, env func() []string) *cluster.Keeper {
	k, e := newKeeper(t)
	k.Spares = cluster.NewSpares(e, env)
	t.Cleanup(func() {
		for _, p := range k.EndSpares(context.Background()) {
			t.Error(p.Diagnosis)
		}
	})
	return k
}

func binaryAsk(t *testing.T, nodes int) cluster.Ask {
	a := testAsk(t, nodes)
	a.Test, a.Groups[0].Program, a.Binary = t.Name(), nil, &cluster.Binary{Stop: patience}
	return a
}

func mustHold(t *testing.T, k *cluster.Keeper, a cluster.Ask) *cluster.Hold {
	t.Helper()
	return mustLease(t, k, a).(*cluster.Hold)
}

func call(ctx context.Context, l *cluster.Hold, node int, function, in string) ([]byte, error) {
	body, err := wire.Marshal(in)
	if err != nil {
		return nil, err
	}
	return l.Call(ctx, node, "call "+function, cluster.MethodFunc+function, body)
}

// callLater makes a call in the background.
func callLater(ctx context.Context, l *cluster.Hold, node int, function, in string) <-chan error {
	done := make(chan error, 1)
	go func() {
		_, err := call(ctx, l, node, function, in)
		done <- err
	}()
	return done
}

func TestCall(t *testing.T) {
	t.Parallel()
	k := binaryKeeper(t, os.Environ)
	l := mustHold(t, k, binaryAsk(t, 2))
	body, err := call(t.Context(), l, 1, "names", "")
	names, _ := wire.Unmarshal[[]string](body)
	if err != nil || !slices.Equal(names, []string{"node-1", "node-2"}) {
		t.Errorf("Call() = %q, %v", names, err)
	}
	if _, err := call(t.Context(), l, 0, "meet", ""); !errors.As(err, new(*wire.RemoteError)) {
		t.Errorf("a function that fails: %v", err)
	}
	act(t, l, 0, cluster.Kill)
	_, err = call(t.Context(), l, 0, "names", "")
	if e, ok := errors.AsType[*cluster.LostError](err); !ok || e.Reason != "killed by the test" || e.Unwrap() != nil {
		t.Errorf("a killed node: %v", err)
	}
	if body, ok := l.Next(t.Context(), 0, " string"); ok {
		t.Errorf("a killed node has emitted %q", body)
	}
	mustRelease(t, l)
	if _, err := call(t.Context(), l, 1, "names", ""); !errors.Is(err, cluster.ErrOver) {
		t.Errorf("after Release: %v", err)
	}
	if infos := k.Clusters(); len(infos) > 0 {
		t.Errorf("the cluster outlives its lease: %+v", infos)
	}
}

// TestPendingCall looks at a call that has not returned: through its values, a dump and the events.
func TestPendingCall(t *testing.T) {
	t.Parallel()
	k := binaryKeeper(t, os.Environ)
	k.Events = events.New(events.Header{})
	if err := k.Events.Open(filepath.Join(t.TempDir(), "events")); err != nil {
		t.Fatal(err)
	}
	defer k.Events.Close()
	l := mustHold(t, k, binaryAsk(t, 1))
	done := callLater(t.Context(), l, 0, "block", "hello")
	body, ok := l.Next(t.Context(), 0, " string")
	if v, err := wire.Unmarshal[string](body); !ok || v != "hello" {
		t.Fatalf("Next() = %q, %t, %v", v, ok, err)
	}
	recorded := func(kind events.Kind, outcome string) {
		t.Helper()
		r, err := events.Open(k.Events.File())
		if err != nil || !slices.ContainsFunc(r.Events, func(e events.Event) bool {
			return e.Kind == kind && e.What == "block" && e.Node == "node-1" && e.Test == t.Name() && e.Outcome == outcome
		}) {
			t.Errorf("no %s event with outcome %q in %+v, %v", kind, outcome, r, err)
		}
	}
	l.RecordPending()
	recorded(events.Call, "")
	d := l.Dump(t.Context(), 0, 0)
	if stuck := d.Stuck(); len(d.Pending) != 1 || d.Pending[0].Op != "call block" || len(stuck) != 1 || stuck[0].Function != "cluster_test.block" {
		t.Errorf("Dump() = %q", d.Lines())
	}
	act(t, l, 0, cluster.Pause)
	if d := l.Dump(t.Context(), 0, cluster.QuitTime); d.Stacks != "" || !strings.Contains(d.Silent, "paused by the test") {
		t.Errorf("Dump() of a paused node = %q", d.Lines())
	}
	act(t, l, 0, cluster.Kill)
	if err := <-done; !errors.As(err, new(*cluster.LostError)) {
		t.Errorf("the call has returned %v", err)
	}
	recorded(events.CallDone, events.Lost)
}

func TestBarriers(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	l := mustHold(t, binaryKeeper(t, os.Environ), binaryAsk(t, 2))
	if err := l.Join("", "all"); err != nil {
		t.Fatal(err)
	}
	first, second := callLater(ctx, l, 0, "meet", "all"), callLater(ctx, l, 1, "meet", "all")
	if err := errors.Join(l.Barrier(ctx, "", "all"), <-first, <-second); err != nil {
		t.Error(err)
	}

	canceled, cancel := context.WithCancel(ctx)
	cancel()
	err := l.Barrier(canceled, "", "all")
	e, ok := errors.AsType[*cluster.BarrierError](err)
	if !ok || len(e.Missing) != 2 || !errors.Is(err, cluster.ErrBarrier) || !errors.Is(err, context.Canceled) ||
		!strings.Contains(err.Error(), cluster.TheTest+" is there, node-1, node-2 are missing") {
		t.Errorf("a barrier that no node comes to: %v", err)
	}

	// Nobody waits for a function of the same step that has returned.
	step := cluster.WithStep(ctx)
	first = callLater(step, l, 0, "meet", "nodes")
	call(step, l, 1, "meet", "")
	if err := <-first; !errors.Is(err, cluster.ErrBarrier) || !strings.Contains(err.Error(), "node-2: its function failed") {
		t.Errorf("a barrier after a failure in the step: %v", err)
	}

	first = callLater(ctx, l, 0, "meet", "nodes")
	l.Leave(1)
	if err := <-first; err != nil || l.HasLeft(0) || !l.HasLeft(1) {
		t.Errorf("after node-2 has left: %v; HasLeft() = %t, %t", err, l.HasLeft(0), l.HasLeft(1))
	}
	if err := l.Join("other", "all"); err == nil {
		t.Error("Join() accepts an unknown group")
	}
}

func TestDebugFails(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	a := binaryAsk(t, 1)
	a.Groups[0].Late, a.Binary.Debug.Tell = true, func(string) { cancel() }
	l := mustHold(t, binaryKeeper(t, os.Environ), a)
	if err := l.Debug(ctx, 0); err == nil || !strings.Contains(err.Error(), "has not been started") {
		t.Errorf("a late node: %v", err)
	}
	if _, err := exec.LookPath("dlv"); err == nil || runtime.GOOS != "linux" {
		return // it would attach, or could not wait
	}
	act(t, l, 0, cluster.Restart)
	if err := l.Debug(ctx, 0); !errors.Is(err, context.Canceled) {
		t.Errorf("without a debugger: %v", err)
	}
}

func TestIncomplete(t *testing.T) {
	t.Parallel()
	k := binaryKeeper(t, func() []string { return append(os.Environ(), envRole+"=quitter") })
	_, err := k.Lease(t.Context(), binaryAsk(t, 2))
	if e, ok := errors.AsType[*cluster.Incomplete](err); !ok || e.Missing != 2 || e.Error() != e.Err.Error() || code(err) != diagnostics.NodeExitEarly {
		t.Errorf("Lease() = %v", err)
	}
}

func TestSpares(t *testing.T) {
	t.Parallel()
	env := os.Environ()
	k := binaryKeeper(t, func() []string { return env })
	p := k.Spares
	want := func(when string, fresh, clean int) {
		t.Helper()
		if f, all, c := p.Usable(9, false), p.Usable(9, true), p.Clean(); f != fresh || c != clean || all != f+c {
			t.Errorf("%s: %d fresh, %d clean, %d usable; want %d fresh, %d clean", when, f, c, all, fresh, clean)
		}
	}
	p.WarmFirst(patience)
	want("WarmFirst", 1, 0)
	p.Warm(2, 9, patience, true)
	p.WarmNow()
	want("WarmNow", 2, 0)
	if err := p.Await(t.Context()); err != nil {
		t.Fatal(err)
	}

	a := binaryAsk(t, 1)
	a.Binary.Reuse, a.Binary.Used = true, true
	first := mustLease(t, k, a)
	want("leased", 1, 0)
	if r := mustRelease(t, first); r.Kept != 1 || r.Replaced != 0 {
		t.Errorf("an untouched node: %+v", r)
	}
	want("released", 1, 1)
	second := mustLease(t, k, a)
	if n := second.Info().Nodes[0]; n.PID != first.Info().Nodes[0].PID || !n.Used {
		t.Errorf("the clean node is not reused: %+v", n)
	}
	act(t, second, 0, cluster.Restart)
	if r := mustRelease(t, second); r.Kept != 0 || r.Replaced != 1 {
		t.Errorf("a restarted node: %+v", r)
	}
	p.GiveUp()
	want("GiveUp", 0, 0)

	changed := p.IsChanged()
	env = append(os.Environ(), "DIST_TEST_VERSION=2")
	if changed || !p.IsChanged() {
		t.Errorf("IsChanged() = %t before the change, %t after it", changed, p.IsChanged())
	}
	last := mustLease(t, k, a)
	mustRelease(t, last)
	want("released again", 0, 1)
	if problems := k.EndSpares(t.Context()); len(problems) > 0 || syscall.Kill(last.Info().Nodes[0].PID, 0) == nil {
		t.Errorf("EndSpares() = %+v, or the clean node still runs", problems)
	}
	want("EndSpares", 0, 0)
}
