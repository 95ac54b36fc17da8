package harness

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/runtime/diagnostics"
)

// crashed returns the exits of a trial with the nodes a and b, some of which have crashed.
func crashed(nodes ...string) *exits {
	x := newExits(nil)
	x.Spawned("a")
	x.Spawned("b")
	x.Leased("cluster")
	for _, node := range nodes {
		x.Exited(crash("cluster", node))
	}
	return x
}

func crash(cluster, node string) lease.Ending {
	d := diagnostics.Diagnose(diagnostics.Failure{Phase: diagnostics.PhaseStop, Exit: &diagnostics.Exit{Code: 1}})
	e := &supervisor.Exit{Verdict: supervisor.Crashed}
	return lease.Ending{Facts: e.Facts(), Cluster: cluster, Node: node, Exit: e, Diagnose: func(bool, ...string) *diagnostics.Diagnosis { return d }}
}

func TestWhenACrashDecides(t *testing.T) {
	const never = time.Minute
	for _, test := range []struct {
		name    string
		crashed []string
		then    func(*exits)
		waiting bool
		want    time.Duration
	}{
		{name: "no crash", waiting: true, want: never},
		{name: "the test is busy, and may yet call Wait", crashed: []string{"a"}, want: never},
		{name: "a wait stalls", crashed: []string{"a"}, waiting: true, want: maxStall},
		{name: "no node is left", crashed: []string{"a", "b"}, waiting: true, want: maxOutage},
		{name: "expected", crashed: []string{"a"}, then: func(x *exits) { x.Expect("a")() }, waiting: true, want: never},
		{name: "restarted", crashed: []string{"a"}, then: func(x *exits) { x.Spawned("a") }},
		{name: "expected too late", crashed: []string{"a"}, then: func(x *exits) {
			x.Confirm("a")
			x.Expect("a")()
		}},
		{name: "only an earlier process was expected", waiting: true, want: maxStall, then: func(x *exits) {
			x.Expect("a")
			x.Spawned("a")
			x.Exited(crash("cluster", "a"))
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			x := crashed(test.crashed...)
			time.Sleep(never) // nothing calls watch while the cluster starts
			began := time.Now()
			if test.then != nil {
				test.then(x)
			}
			for time.Since(began) < never {
				x.watch(test.waiting)
				if _, ok := x.decisive(); ok {
					break
				}
				time.Sleep(tickEvery)
			}
			if got := time.Since(began); got != test.want {
				t.Errorf("%s: decided after %v, want %v", test.name, got, test.want)
			}
		})
	}
}

func TestCrashWhileOthersStart(t *testing.T) {
	x := newExits(nil)
	x.Exited(crash("given up", "a"))
	x.Exited(crash("cluster", "b"))
	x.Leased("cluster")
	if got := x.Review(); len(got) != 1 || got[0].Node != "b" || !got[0].Fails || len(x.list()) != 2 {
		t.Errorf("the problems are %+v, want only the crash in the trial's own cluster; the exits: %+v", got, x.list())
	}
}

func TestCrashAsAFunctionStarts(t *testing.T) {
	for _, err := range []error{nil, errors.New("the node is gone")} {
		x := crashed()
		done := x.Serving("a", nil)
		x.Exited(crash("cluster", "a"))
		done(err)
		if x.Crashed("a") != (err == nil) {
			t.Errorf("Serve has returned %v, and the exit is %+v", err, x.list())
		}
	}
}

func TestStartWhoseContextHasEnded(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for err, want := range map[error]exit.Cause{ctx.Err(): exit.Requested, errors.New("no such program"): exit.Unstartable} {
		x := crashed()
		x.Restarting(ctx, "a", false)(err)
		if got := x.list()[0].Cause; got != want {
			t.Errorf("%v: the cause is %q, want %q", err, got, want)
		}
	}
}

func TestUnbegunRestart(t *testing.T) {
	x := crashed()
	x.Restarting(t.Context(), "a", false)(context.DeadlineExceeded)
	if got := x.Unbegun("a"); len(got) != 1 {
		t.Errorf("after a restart has timed out in its build: %+v", got)
	}
	x.Spawned("a")
	if got := x.Unbegun("a"); got != nil {
		t.Errorf("after another has worked: %+v", got)
	}
}

// The executor restarts a node whose exit an action has awaited, but a job must not run twice.
func TestFinishedJobIsNotAwaited(t *testing.T) {
	for _, hasPorts := range []bool{false, true} {
		x := crashed()
		x.Expect("a")
		end := crash("cluster", "a")
		end.Completed, end.HasPorts = true, hasPorts
		x.Exited(end)
		if got := x.list()[0].Awaited; got != hasPorts {
			t.Errorf("with ports %t: Awaited is %t", hasPorts, got)
		}
	}
}
