//go:build unix

package lifecycle_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestUnnoticed: a node that ends by itself is told of at the end of the lease,
// unless the test has waited for it; in each lease anew. To look is not enough.
func TestUnnoticed(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		a := clustertest.Request(t, 1)
		a.Groups[0].Program.Reset.Mode = "none"
		for round := range 3 {
			clustertest.Release(t, clustertest.Acquire(t, o, a)) // nothing happens in it
			for _, see := range []bool{false, true} {
				l := clustertest.Acquire(t, o, a)
				clustertest.Talk(l.Info.Nodes[0], "exit 4")
				if see {
					if r, err := l.Do(t.Context(), lease.Op{Kind: lease.Wait}); err != nil || r.Exit.Status.Code != 4 {
						t.Errorf("Wait() = %v, %v", &r.Exit.Status, err)
					}
				}
				clustertest.Eventually(t, func() string {
					s, err := l.Look(0)
					if err != nil || s.Up {
						return fmt.Sprintf("the state is %+v, %v", s, err)
					}
					if s.Reason != "exit status 4" {
						t.Errorf("reason %q", s.Reason)
					}
					return ""
				})
				r := clustertest.Release(t, l)
				if see && len(r.Problems) > 0 || !see && (len(r.Problems) != 1 || r.Problems[0].Diagnosis.Code != diagnostics.NodeExitUnnoticed || !r.Problems[0].Fails) {
					t.Errorf("round %d: noticed: %v, problems: %+v", round, see, r.Problems)
				} else if !see && !strings.Contains(r.Problems[0].Diagnosis.Error(), "cannot trust the result of "+a.Who+": node-1 had exited (exit status 4)") {
					t.Errorf("the test is not told what that means for it: %v", r.Problems[0].Diagnosis)
				}
			}
		}
	})
}

// TestLost: what is asked of a node that has ended by itself fails with the
// diagnosis, whoever asks; then the end is no surprise any more.
func TestLost(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		a := clustertest.Request(t, 1)
		ended := func(want string) {
			t.Helper()
			clustertest.Eventually(t, func() string { // without the holder's seeing it
				if s := clustertest.Clusters(p)[0].Nodes[0].State; s.Up || s.Reason != want {
					return fmt.Sprintf("the state is %+v, want %s", s, want)
				}
				return ""
			})
		}
		for _, how := range []struct {
			end   func(t *testing.T, l *lease.Lease)
			exit  string
			code  diagnostics.Code
			cause string
		}{
			{func(t *testing.T, l *lease.Lease) { kill9(t, l.Info.Nodes[0].PID) }, "signal: killed", diagnostics.NodeSignal, "SIGKILL, which dist did not send"},
			{func(t *testing.T, l *lease.Lease) { clustertest.Talk(l.Info.Nodes[0], "exit 4") }, "exit status 4", diagnostics.NodeExit, "exited without a panic"},
		} {
			for _, ask := range []struct {
				what string
				ask  func(l *lease.Lease) error
			}{
				{"pause node-1", func(l *lease.Lease) error { _, err := clustertest.Try(t.Context(), l, 0, fault.Pause); return err }},
				{"resume node-1", func(l *lease.Lease) error { _, err := clustertest.Try(t.Context(), l, 0, fault.Resume); return err }},
				{"ask node-1 whether it is healthy", func(l *lease.Lease) error {
					errs, err := l.Health(t.Context(), nil)
					return errors.Join(append(errs, err)...)
				}},
			} {
				l := clustertest.Acquire(t, o, a)
				how.end(t, l)
				ended(how.exit)
				err := ask.ask(l)
				if e := (*engine.Error)(nil); errors.As(err, &e) {
					err = diagnostics.Diagnose(e.Failure)
				}
				d, ok := errors.AsType[*diagnostics.Diagnosis](err)
				if !ok || d.Code != how.code || !strings.Contains(d.Problem, ask.what) || !strings.Contains(d.Problem, how.exit) ||
					!strings.Contains(d.Cause, how.cause) || !strings.Contains(strings.Join(d.Evidence, "\n"), "| listening on ") {
					t.Errorf("%s after %s: %v", ask.what, how.exit, err)
				}
				if r := clustertest.Release(t, l); len(r.Problems) != 1 || !r.Problems[0].Fails || !r.Problems[0].Noticed {
					t.Errorf("%s after %s: want a failure that the test has noticed: %+v", ask.what, how.exit, r.Problems)
				}
			}
		}
		l := clustertest.Acquire(t, o, a)
		clustertest.Act(t, l, 0, fault.Kill)
		if _, err := clustertest.Try(t.Context(), l, 0, fault.Pause); err == nil || err.Error() != "pause node-1: the node is gone: killed by the test" {
			t.Errorf("pause after Kill: %v", err)
		}
	})
}

// TestUnnoticedBefore: that a node has ended by itself is told of, too, where it
// has been started, killed or stopped since.
func TestUnnoticedBefore(t *testing.T) {
	testenv.NeedExtended(t)
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		ended := func() {
			t.Helper()
			clustertest.Eventually(t, func() string { // without the holder's seeing it
				if s := clustertest.Clusters(p)[0].Nodes[0].State; s.Up {
					return fmt.Sprintf("the state is %+v", s)
				}
				return ""
			})
		}
		check := func(t *testing.T, what string, problems []lease.Problem, want ...string) {
			t.Helper()
			if len(problems) != 1 || problems[0].Diagnosis.Code != diagnostics.NodeExitUnnoticed || !problems[0].Fails {
				t.Fatalf("%s: problems: %+v", what, problems)
			}
			for _, w := range want {
				if text := problems[0].Diagnosis.Error(); !strings.Contains(text, w) {
					t.Errorf("%s: %q is not in %s", what, w, text)
				}
			}
		}
		for _, a := range []lease.Kind{fault.Restart, fault.Kill, fault.Stop} {
			l := clustertest.Acquire(t, o, clustertest.Request(t, 1))
			clustertest.Talk(l.Info.Nodes[0], "exit 4")
			ended()
			clustertest.Act(t, l, 0, a)
			if a == fault.Restart {
				clustertest.Act(t, l, 0, a) // only once
			}
			check(t, string(a), clustertest.Release(t, l).Problems, "exit status 4")
		}
		// It may have gone, or be about to.
		for range 5 {
			l := clustertest.Acquire(t, o, clustertest.Request(t, 1))
			kill9(t, l.Info.Nodes[0].PID)
			clustertest.Act(t, l, 0, fault.Restart)
			check(t, "killed", clustertest.Release(t, l).Problems, "signal: killed", "listening on")
		}
		// An error that tells of the exit does not excuse it.
		l := clustertest.Acquire(t, o, clustertest.Request(t, 1))
		kill9(t, l.Info.Nodes[0].PID)
		ended()
		if _, err := clustertest.Try(t.Context(), l, 0, fault.Pause); err == nil {
			t.Error("a node that was killed is paused")
		}
		clustertest.Act(t, l, 0, fault.Restart)
		check(t, "noticed", clustertest.Release(t, l).Problems, "signal: killed", "the test saw this exit as an error")
		// Who comes to share the cluster has it repaired, which is not to keep it from
		// who has it, and is nothing to the next.
		a := clustertest.Request(t, 1)
		a.Shared = true
		first := clustertest.Acquire(t, o, a)
		clustertest.Talk(first.Info.Nodes[0], "exit 4")
		ended()
		second := clustertest.Acquire(t, o, a)
		check(t, "shared", clustertest.Release(t, first).Problems, "exit status 4", "started again")
		if r := clustertest.Release(t, second); len(r.Problems) > 0 {
			t.Errorf("it ended before this lease: %+v", r.Problems)
		}
		if r := clustertest.Release(t, clustertest.Acquire(t, o, a)); len(r.Problems) > 0 {
			t.Errorf("it ended before that lease: %+v", r.Problems)
		}
	})
}

// TestUnnoticedTogether: all who share a node are told that it has ended, although
// one of them has seen it, and another one has had it started again.
func TestUnnoticedTogether(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		a := clustertest.Request(t, 1)
		a.Shared = true
		sees, sleeps := clustertest.Acquire(t, o, a), clustertest.Acquire(t, o, a)
		kill9(t, sees.Info.Nodes[0].PID)
		clustertest.Eventually(t, func() string {
			errs, err := sees.Health(t.Context(), nil)
			if err == nil && errs[0] == nil {
				return "the node is healthy"
			}
			return ""
		})
		comes := clustertest.Acquire(t, o, a)
		clustertest.Eventually(t, func() string {
			if errs, err := sees.Health(t.Context(), nil); err != nil || errs[0] != nil {
				return fmt.Sprintf("Health() = %v, %v", errs, err)
			}
			return ""
		})
		for who, l := range map[string]*lease.Lease{"sees": sees, "sleeps": sleeps} {
			problems := clustertest.Release(t, l).Problems
			if len(problems) != 1 || problems[0].Diagnosis.Code != diagnostics.NodeExitUnnoticed || !problems[0].Fails || !strings.Contains(problems[0].Diagnosis.Error(), "signal: killed") {
				t.Errorf("%s: problems: %+v", who, problems)
			}
		}
		if problems := clustertest.Release(t, comes).Problems; len(problems) > 0 {
			t.Errorf("before it came: %+v", problems)
		}
	})
}

// kill9 kills a process, as a stranger would.
func kill9(t *testing.T, pid int) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Error(err)
	}
}

// TestStray: what has left its node's process group ends with the lease.
func TestStray(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		l := clustertest.Acquire(t, o, clustertest.Request(t, 1))
		pid := clustertest.MustTalk(t, l.Info.Nodes[0], "stray")
		clustertest.Act(t, l, 0, fault.Kill)
		if r := clustertest.Release(t, l); len(r.Left) != 1 || !strings.Contains(r.Left[0], "process "+pid) {
			t.Errorf("left %q, want process %s", r.Left, pid)
		}
	})
}

// A probe gives up if the supervisor is busy, as it is while it diagnoses the exit for another caller.
func TestExplainWaitsItsTurn(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, _ *pool.Pool) {
		l := clustertest.Acquire(t, o, clustertest.Request(t, 1))
		clustertest.Talk(l.Info.Nodes[0], "exit 4")
		if _, err := l.Do(t.Context(), lease.Op{Kind: lease.Wait, Unattended: true}); err != nil {
			t.Fatal(err)
		}
		var callers sync.WaitGroup
		for range 8 {
			callers.Go(func() {
				_, err := l.Do(t.Context(), lease.Op{Kind: lease.Explain})
				if lost, ok := errors.AsType[*supervisor.LostError](err); !ok || lost.Diagnosis == nil {
					t.Errorf("got %v, want a LostError with a diagnosis", err)
				}
			})
		}
		callers.Wait()
		if r := clustertest.Release(t, l); len(r.Problems) != 1 {
			t.Errorf("the problems are %+v, want the exit: explaining it does not excuse it", r.Problems)
		}
	})
}
