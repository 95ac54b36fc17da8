package cluster

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/disk/volume"
	"github.com/distkit/dist/internal/engine/program"
	"github.com/distkit/dist/internal/fault/clock"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A backend records the last operation, and always gives the same answer.
type backend struct {
	op    lease.Op
	reply lease.Reply
	err   error
}

func (b *backend) Do(_ context.Context, op lease.Op) (lease.Reply, error) {
	b.op = op
	return b.reply, b.err
}

// TestOperations checks which operation each method sends, and which parts of the reply it returns.
// The tests of the core check what the operations do.
func TestOperations(t *testing.T) {
	ctx := t.Context()
	r := lease.Reply{
		State: State{PID: 7}, Exit: lease.Exit{Status: diagnostics.Exit{Code: 4}}, Inputs: []string{"main.go"},
		Lost: volume.Lost{Names: []string{"create wal"}}, Crash: volume.Crash{Before: "write"}, Clock: clock.Status{Started: 1},
		Output: program.Output{Stderr: []string{"oops"}}, Data: []byte("data"), Hits: 3, Found: true, Names: []string{"wal"},
	}
	err := errors.New("failed")
	b := &backend{reply: r, err: err}
	l := &Hold{leased{&lease.Lease{Info: Info{Nodes: make([]NodeInfo, 2)}, Backend: b}}}
	results := func(values ...any) []any { return values }
	check := func(got []any, op lease.Op, want ...any) {
		t.Helper()
		op.Node = 1
		if !reflect.DeepEqual(b.op, op) {
			t.Errorf("sent %+v, want %+v", b.op, op)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("returned %+v, want %+v", got, want)
		}
	}
	for action, kind := range map[Action]lease.Kind{
		Kill: lease.Kill, Stop: lease.Stop, Restart: lease.Restart, Pause: lease.Pause, Resume: lease.Resume,
		Replace: lease.Replace, Quiesce: lease.Quiesce, MarkDamaged: lease.MarkDamaged,
	} {
		check(results(l.Act(ctx, 1, action)), lease.Op{Kind: kind}, r.State, err)
	}
	check(results(l.Act(ctx, 1, "eat")), lease.Op{Kind: lease.Look}, r.State, errors.New(`unknown action "eat"`))
	check(results(l.State(ctx, 1)), lease.Op{Kind: lease.Look}, r.State, err)
	check(results(l.Wait(ctx, 1)), lease.Op{Kind: lease.Wait}, r.Exit.Status, err)
	check(results(l.Health(ctx, []int{1})), lease.Op{Kind: lease.Probe}, []error{err}, nil)
	check(results(l.RestartAs(ctx, 1, As{Dir: "/"})), lease.Op{Kind: lease.RestartAs, As: As{Dir: "/"}}, r.State, r.Inputs, err)
	check(results(l.Failpoint(ctx, 1, "save", "panic")), lease.Op{Kind: lease.SetFailpoint, Name: "save", Terms: "panic"}, err)
	check(results(l.Clock(ctx, clock.Request{Node: 1})), lease.Op{Kind: lease.Clock, Clock: clock.Request{Node: 1}}, r.Clock, err)
	check(results(l.Exec(ctx, 1, []string{"ls"})), lease.Op{Kind: lease.Exec, Argv: []string{"ls"}}, r.Output, err)
	check(results(l.ReadFile(ctx, 1, "wal")), lease.Op{Kind: lease.ReadFile, Name: "wal"}, r.Data, err)
	check(results(l.WriteFile(ctx, 1, "wal", r.Data, 0o600)), lease.Op{Kind: lease.WriteFile, Name: "wal", Data: r.Data, Perm: 0o600}, err)
	check(results(l.PowerOff(ctx, 1, 5)), lease.Op{Kind: lease.PowerOff, Seed: 5}, r.Lost, err)
	check(results(l.CheckDisk(1)), lease.Op{Kind: lease.CheckDisk}, err)
	check(results(l.SetDiskFaults(1, []volume.Fault{{ID: 5}})), lease.Op{Kind: lease.SetDiskFaults, DiskFaults: []volume.Fault{{ID: 5}}}, err)
	check(results(l.DiskMatch(1, "w*")), lease.Op{Kind: lease.DiskMatch, Name: "w*"}, true, r.Names, err)
	check(results(l.Debug(ctx, 1)), lease.Op{Kind: lease.AwaitDebugger}, err)

	b.err = nil
	check(results(UntilHealthy(ctx, l, []int{1})), lease.Op{Kind: lease.Probe}, []error{nil})
	check(results(l.FailpointNames(ctx, 1)), lease.Op{Kind: lease.FailpointNames}, r.Names)
	check(results(l.FailpointHits(ctx, 1, "save")), lease.Op{Kind: lease.FailpointHits, Name: "save"}, r.Hits)
	check(results(l.DiskHits(1, 5)), lease.Op{Kind: lease.DiskHits, Fault: 5}, r.Hits)
	check(results(l.DiskCrash(1, 5)), lease.Op{Kind: lease.DiskCrash, Fault: 5}, r.Crash, true)
}
