//go:build unix

package lifecycle_test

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

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/control"
	"github.com/distkit/dist/internal/cluster/dump"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/lifecycle"
	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/warm"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/events"
	distruntime "github.com/distkit/dist/runtime"
	"github.com/distkit/dist/runtime/diagnostics"
)

func init() {
	distruntime.Func("meet", meet)
	distruntime.Func("names", func(ctx context.Context, _ string) ([]string, error) { return node.Self(ctx).Identity().Names(), nil })
	distruntime.Func("block", block)
}

// meet waits at a barrier. Without a name, it fails instead.
func meet(ctx context.Context, name string) (bool, error) {
	if name == "" {
		return false, errors.New("no barrier")
	}
	return true, node.Self(ctx).Barrier(ctx, name)
}

// block emits its argument, and waits until the call is canceled.
func block(ctx context.Context, v string) (bool, error) {
	err := node.Emit(ctx, v)
	if err == nil {
		<-ctx.Done()
	}
	return false, err
}

// binaryPool returns a pool that can start nodes of the test binary.
func binaryPool(t *testing.T, env func() []string) *pool.Pool {
	p := clustertest.NewPool(t)
	p.Warm = warm.New(p.Host.Engine, env)
	t.Cleanup(func() {
		for _, problem := range lifecycle.CloseWarm(context.Background(), p.Warm, p.Host.Engine) {
			t.Error(problem.Diagnosis)
		}
	})
	return p
}

func binaryRequest(t *testing.T, nodes int) lease.Request {
	a := clustertest.Request(t, nodes)
	a.Test, a.Groups[0].Program, a.Binary = t.Name(), nil, &lease.Binary{Stop: clustertest.Patience}
	return a
}

func call(ctx context.Context, l *lease.Lease, node int, function, in string) ([]byte, error) {
	body, err := wire.Marshal(in)
	if err != nil {
		return nil, err
	}
	return l.Calls.Call(ctx, node, "call "+function, nodeproto.MethodFunc+function, body)
}

// callLater makes a call in the background.
func callLater(ctx context.Context, l *lease.Lease, node int, function, in string) <-chan error {
	done := make(chan error, 1)
	go func() {
		_, err := call(ctx, l, node, function, in)
		done <- err
	}()
	return done
}

func TestCall(t *testing.T) {
	t.Parallel()
	p := binaryPool(t, os.Environ)
	l := clustertest.Acquire(t, p, binaryRequest(t, 2))
	body, err := call(t.Context(), l, 1, "names", "")
	names, _ := wire.Unmarshal[[]string](body)
	if err != nil || !slices.Equal(names, []string{"node-1", "node-2"}) {
		t.Errorf("Call() = %q, %v", names, err)
	}
	if _, err := call(t.Context(), l, 0, "meet", ""); !errors.As(err, new(*wire.RemoteError)) {
		t.Errorf("a function that fails: %v", err)
	}
	clustertest.Act(t, l, 0, lease.Kill)
	_, err = call(t.Context(), l, 0, "names", "")
	if e, ok := errors.AsType[*supervisor.LostError](err); !ok || e.Reason != "killed by the test" || e.Unwrap() != nil {
		t.Errorf("a killed node: %v", err)
	}
	if body, ok := l.Calls.Next(t.Context(), 0, " string"); ok {
		t.Errorf("a killed node has emitted %q", body)
	}
	clustertest.Release(t, l)
	if _, err := call(t.Context(), l, 1, "names", ""); !errors.Is(err, lease.ErrOver) {
		t.Errorf("after Release: %v", err)
	}
	if infos := clustertest.Clusters(p); len(infos) > 0 {
		t.Errorf("the cluster outlives its lease: %+v", infos)
	}
}

// TestPendingCall looks at a call that has not returned: through its values, a dump and the events.
func TestPendingCall(t *testing.T) {
	t.Parallel()
	p := binaryPool(t, os.Environ)
	p.Sinks.Events = events.New(events.Header{})
	if err := p.Sinks.Events.Open(filepath.Join(t.TempDir(), "events")); err != nil {
		t.Fatal(err)
	}
	defer p.Sinks.Events.Close()
	l := clustertest.Acquire(t, p, binaryRequest(t, 1))
	done := callLater(t.Context(), l, 0, "block", "hello")
	body, ok := l.Calls.Next(t.Context(), 0, " string")
	if v, err := wire.Unmarshal[string](body); !ok || v != "hello" {
		t.Fatalf("Next() = %q, %t, %v", v, ok, err)
	}
	recorded := func(kind events.Kind, outcome string) {
		t.Helper()
		r, err := events.Open(p.Sinks.Events.File())
		if err != nil || !slices.ContainsFunc(r.Events, func(e events.Event) bool {
			return e.Kind == kind && e.What == "block" && e.Node == "node-1" && e.Test == t.Name() && e.Outcome == outcome
		}) {
			t.Errorf("no %s event with outcome %q in %+v, %v", kind, outcome, r, err)
		}
	}
	l.Calls.RecordPending()
	recorded(events.Call, "")
	d := l.Dump(t.Context(), 0, 0)
	if stuck := d.Stuck(); len(d.Pending) != 1 || d.Pending[0].Op != "call block" || len(stuck) != 1 || stuck[0].Function != "lifecycle_test.block" {
		t.Errorf("Dump() = %q", d.Lines())
	}
	clustertest.Act(t, l, 0, lease.Pause)
	if d := l.Dump(t.Context(), 0, dump.QuitTime); d.Stacks != "" || !strings.Contains(d.Silent, "paused by the test") {
		t.Errorf("Dump() of a paused node = %q", d.Lines())
	}
	clustertest.Act(t, l, 0, lease.Kill)
	if err := <-done; !errors.As(err, new(*supervisor.LostError)) {
		t.Errorf("the call has returned %v", err)
	}
	recorded(events.CallDone, events.Lost)
}

func TestBarriers(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	l := clustertest.Acquire(t, binaryPool(t, os.Environ), binaryRequest(t, 2))
	if err := l.Calls.Join("", "all"); err != nil {
		t.Fatal(err)
	}
	first, second := callLater(ctx, l, 0, "meet", "all"), callLater(ctx, l, 1, "meet", "all")
	if err := errors.Join(l.Calls.Barrier(ctx, "", "all"), <-first, <-second); err != nil {
		t.Error(err)
	}

	canceled, cancel := context.WithCancel(ctx)
	cancel()
	err := l.Calls.Barrier(canceled, "", "all")
	e, ok := errors.AsType[*nodeproto.BarrierError](err)
	if !ok || len(e.Missing) != 2 || !errors.Is(err, nodeproto.ErrBarrier) || !errors.Is(err, context.Canceled) ||
		!strings.Contains(err.Error(), nodeproto.TheTest+" is there, node-1, node-2 are missing") {
		t.Errorf("a barrier that no node comes to: %v", err)
	}

	// A barrier does not wait for a function of the same step that has returned.
	step := control.WithStep(ctx)
	first = callLater(step, l, 0, "meet", "nodes")
	call(step, l, 1, "meet", "")
	if err := <-first; !errors.Is(err, nodeproto.ErrBarrier) || !strings.Contains(err.Error(), "node-2: its function failed") {
		t.Errorf("a barrier after a failure in the step: %v", err)
	}

	first = callLater(ctx, l, 0, "meet", "nodes")
	l.Calls.Leave(1)
	if err := <-first; err != nil || l.Calls.HasLeft(0) || !l.Calls.HasLeft(1) {
		t.Errorf("after node-2 has left: %v; HasLeft() = %t, %t", err, l.Calls.HasLeft(0), l.Calls.HasLeft(1))
	}
	if err := l.Calls.Join("other", "all"); err == nil {
		t.Error("Join() accepts an unknown group")
	}
}

func TestDebugFails(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	a := binaryRequest(t, 1)
	a.Groups[0].Late, a.Binary.Debug.Tell = a.Groups[0].Nodes, func(string) { cancel() }
	l := clustertest.Acquire(t, binaryPool(t, os.Environ), a)
	if _, err := l.Act(ctx, 0, lease.AwaitDebugger); err == nil || !strings.Contains(err.Error(), "has not been started") {
		t.Errorf("a late node: %v", err)
	}
	if _, err := exec.LookPath("dlv"); err == nil || runtime.GOOS != "linux" {
		return // it would attach, or could not wait
	}
	clustertest.Act(t, l, 0, lease.Restart)
	if _, err := l.Act(ctx, 0, lease.AwaitDebugger); !errors.Is(err, context.Canceled) {
		t.Errorf("without a debugger: %v", err)
	}
}

func TestIncomplete(t *testing.T) {
	t.Parallel()
	p := binaryPool(t, func() []string { return append(os.Environ(), clustertest.EnvRole+"=quitter") })
	_, err := p.Acquire(t.Context(), binaryRequest(t, 2))
	if e, ok := errors.AsType[*lease.Incomplete](err); !ok || e.Missing != 2 || e.Error() != e.Err.Error() || clustertest.Code(err) != diagnostics.NodeExitEarly {
		t.Errorf("Acquire() = %v", err)
	}
}

func TestWarmPool(t *testing.T) {
	t.Parallel()
	env := os.Environ()
	p := binaryPool(t, func() []string { return env })
	w := p.Warm
	want := func(when string, fresh, clean int) {
		t.Helper()
		if f, all, c := w.Usable(9, false), w.Usable(9, true), w.Clean(); f != fresh || c != clean || all != f+c {
			t.Errorf("%s: %d fresh, %d clean, %d usable; want %d fresh, %d clean", when, f, c, all, fresh, clean)
		}
	}
	w.Refill(1, 9, clustertest.Patience, false)
	want("Refill", 1, 0)
	w.Refill(2, 9, clustertest.Patience, true)
	w.Flush()
	want("Flush", 2, 0)
	if err := w.Await(t.Context()); err != nil {
		t.Fatal(err)
	}

	a := binaryRequest(t, 1)
	a.Binary.Reuse, a.Binary.Used = true, true
	first := clustertest.Acquire(t, p, a)
	want("leased", 1, 0)
	if r := clustertest.Release(t, first); r.Kept != 1 || r.Replaced != 0 {
		t.Errorf("an untouched node: %+v", r)
	}
	want("released", 1, 1)
	second := clustertest.Acquire(t, p, a)
	if n := second.Info.Nodes[0]; n.PID != first.Info.Nodes[0].PID || !n.Used {
		t.Errorf("the clean node is not reused: %+v", n)
	}
	clustertest.Act(t, second, 0, lease.Restart)
	if r := clustertest.Release(t, second); r.Kept != 0 || r.Replaced != 1 {
		t.Errorf("a restarted node: %+v", r)
	}
	w.Clear()
	want("Clear", 0, 0)

	changed := w.EnvChanged()
	env = append(os.Environ(), "DIST_TEST_VERSION=2")
	if changed || !w.EnvChanged() {
		t.Errorf("EnvChanged() = %t before the change, %t after it", changed, w.EnvChanged())
	}
	last := clustertest.Acquire(t, p, a)
	clustertest.Release(t, last)
	want("released again", 0, 1)
	if problems := lifecycle.CloseWarm(t.Context(), w, p.Host.Engine); len(problems) > 0 || syscall.Kill(last.Info.Nodes[0].PID, 0) == nil {
		t.Errorf("CloseWarm() = %+v, or the clean node still runs", problems)
	}
	want("CloseWarm", 0, 0)
}
