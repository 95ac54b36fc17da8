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
	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/fault"
	distruntime "github.com/distkit/dist/runtime"
	"github.com/distkit/dist/runtime/diagnostics"
)

func init() {
	distruntime.Func("meet", meet)
	distruntime.Func("names", func(ctx context.Context, _ string) ([]string, error) { return node.Self(ctx).Identity().Names(), nil })
	distruntime.Func("test", func(ctx context.Context, _ string) (string, error) { return node.Self(ctx).Identity().Test, nil })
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

func binaryRequest(t *testing.T, nodes int) lease.Request {
	a := clustertest.Request(t, nodes)
	a.Test, a.Groups[0].Program, a.Binary = t.Name(), nil, &lease.Binary{Stop: clustertest.WaitTimeout, Env: os.Environ}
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
	p := clustertest.NewPool(t)
	l := clustertest.Acquire(t, p, binaryRequest(t, 2))
	body, err := call(t.Context(), l, 1, "names", "")
	names, _ := wire.Unmarshal[[]string](body)
	if err != nil || !slices.Equal(names, []string{"node-1", "node-2"}) {
		t.Errorf("Call() = %q, %v", names, err)
	}
	if _, err := call(t.Context(), l, 0, "meet", ""); !errors.As(err, new(*wire.RemoteError)) {
		t.Errorf("a function that fails: %v", err)
	}
	clustertest.Act(t, l, 0, fault.Kill)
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
	p := clustertest.NewPool(t)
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
	clustertest.Act(t, l, 0, fault.Pause)
	if d := l.Dump(t.Context(), 0, dump.QuitTime); d.Stacks != "" || !strings.Contains(d.Silent, "paused by the test") {
		t.Errorf("Dump() of a paused node = %q", d.Lines())
	}
	clustertest.Act(t, l, 0, fault.Kill)
	if err := <-done; !errors.As(err, new(*supervisor.LostError)) {
		t.Errorf("the call has returned %v", err)
	}
	recorded(events.CallDone, events.Lost)
}

func TestBarriers(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	l := clustertest.Acquire(t, clustertest.NewPool(t), binaryRequest(t, 2))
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
	l := clustertest.Acquire(t, clustertest.NewPool(t), a)
	if _, err := clustertest.Try(ctx, l, 0, lease.AwaitDebugger); err == nil || !strings.Contains(err.Error(), "has not been started") {
		t.Errorf("a late node: %v", err)
	}
	if _, err := exec.LookPath("dlv"); err == nil || runtime.GOOS != "linux" {
		return // it would attach, or could not wait
	}
	clustertest.Act(t, l, 0, fault.Restart)
	if _, err := clustertest.Try(ctx, l, 0, lease.AwaitDebugger); !errors.Is(err, context.Canceled) {
		t.Errorf("without a debugger: %v", err)
	}
}

func TestIncomplete(t *testing.T) {
	t.Parallel()
	a := binaryRequest(t, 2)
	a.Binary.Env = func() []string { return append(os.Environ(), clustertest.EnvRole+"=quitter") }
	_, err := clustertest.NewPool(t).Acquire(t.Context(), a)
	if e, ok := errors.AsType[*lease.Incomplete](err); !ok || e.Missing != 2 || e.Error() != e.Err.Error() || clustertest.Code(err) != diagnostics.NodeExitEarly {
		t.Errorf("Acquire() = %v", err)
	}
}

func TestCleanClusterIsReused(t *testing.T) {
	t.Parallel()
	p, a := clustertest.NewPool(t), binaryRequest(t, 2)
	a.Binary.Reuse = true
	first := clustertest.Acquire(t, p, a)
	if r := clustertest.Release(t, first); r.Replaced != 0 {
		t.Errorf("untouched nodes: %+v", r)
	}

	a.Test = "TestSecond"
	second := clustertest.Acquire(t, p, a)
	if second.Info.Nodes[0].PID != first.Info.Nodes[0].PID || !second.Info.Reused {
		t.Errorf("the clean nodes are not reused: %+v", second.Info)
	}
	body, err := call(t.Context(), second, 1, "test", "")
	if test, _ := wire.Unmarshal[string](body); err != nil || test != a.Test {
		t.Errorf("a reused node belongs to %q, %v", test, err)
	}
	clustertest.Act(t, second, 0, fault.Restart)
	if r := clustertest.Release(t, second); r.Replaced != 2 || len(clustertest.Clusters(p)) > 0 {
		t.Errorf("the cluster stays after a restart: %+v", r)
	}

	last := clustertest.Acquire(t, p, a)
	clustertest.Release(t, last)
	if p.Close(t.Context()); p.Crash() != nil || syscall.Kill(last.Info.Nodes[0].PID, 0) == nil {
		t.Errorf("after Close, the crash is %+v, or a clean node still runs", p.Crash())
	}
}
