//go:build unix

package lifecycle_test

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestSlow: what a node takes to start again is none of the time it has to become
// healthy.
func TestSlow(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	p := clustertest.NewPool(t)
	a := clustertest.Request(t, 2)
	a.Shared = true // or a restart repairs it
	l := clustertest.Acquire(t, p, a)
	clustertest.MustTalk(t, l.Info.Nodes[0], "put slow to load")
	clustertest.Talk(l.Info.Nodes[0], "exit 4")
	clustertest.Eventually(t, func() string {
		if clustertest.Clusters(p)[0].Nodes[0].Up {
			return "the node has not exited"
		}
		return ""
	})
	clustertest.Acquire(t, p, a)
}

// TestReset: how an exclusive lease comes by fresh data is the program's to
// say.
func TestReset(t *testing.T) {
	t.Parallel()
	for mode, want := range map[string]string{"restart": "", "exec": "", "none": "old"} {
		t.Run(mode, func(t *testing.T) {
			clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
				a := clustertest.Request(t, 2)
				a.Groups[0].Program.Reset = config.Reset{Mode: mode}
				if mode == "exec" {
					a.Groups[0].Program.Reset.Exec = []string{"rm", "-f", "{{.Dir}}/data"}
				}
				l := clustertest.Acquire(t, o, a)
				clustertest.MustTalk(t, l.Info.Nodes[1], "put old")
				pid := clustertest.MustTalk(t, l.Info.Nodes[1], "pid")
				clustertest.Release(t, l)
				l = clustertest.Acquire(t, o, a)
				if got := clustertest.MustTalk(t, l.Info.Nodes[1], "get"); got != want {
					t.Errorf("data %q, want %q", got, want)
				}
				if same := clustertest.MustTalk(t, l.Info.Nodes[1], "pid") == pid; same != (mode != "restart") {
					t.Errorf("the same process: %v", same)
				}
			})
		})
	}
}

// TestResetFails: a reset command that fails at healthy nodes is told. One that
// fails because a node is broken is none of the test's business.
func TestResetFails(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		works := filepath.Join(t.TempDir(), "works")
		a := clustertest.Request(t, 2)
		a.Groups[0].Program.Reset = config.Reset{Mode: "exec", Exec: []string{"cat", works}}
		l := clustertest.Acquire(t, o, a)
		clustertest.Release(t, l)
		if l, err := o.Acquire(t.Context(), a); err == nil {
			t.Error("a reset command that fails is not told")
			clustertest.Release(t, l)
		} else if clustertest.Code(err) != diagnostics.ProgramReset {
			t.Errorf("with a reset command that fails: %v", err)
		}
		clustertest.MustTalk(t, l.Info.Nodes[0], "deaf")
		l = clustertest.Acquire(t, o, a) // of other nodes
		clustertest.Release(t, l)
		if err := os.WriteFile(works, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		clustertest.Release(t, clustertest.Acquire(t, o, a))
	})
}

// TestBroken: a lease of a cluster with nodes that are killed, paused, stopped,
// crashed or deaf is of a healthy one.
func TestBroken(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	breaks := map[string]func(t *testing.T, l *lease.Lease){
		"killed":  func(t *testing.T, l *lease.Lease) { clustertest.Act(t, l, 0, fault.Kill) },
		"stopped": func(t *testing.T, l *lease.Lease) { clustertest.Act(t, l, 0, fault.Stop) },
		"paused":  func(t *testing.T, l *lease.Lease) { clustertest.Act(t, l, 0, fault.Pause) },
		"crashed": func(t *testing.T, l *lease.Lease) { clustertest.Talk(l.Info.Nodes[0], "exit 4") },
		"stopped by a stranger": func(t *testing.T, l *lease.Lease) {
			syscall.Kill(l.Info.Nodes[0].PID, syscall.SIGSTOP)
		},
		"deaf": func(t *testing.T, l *lease.Lease) { clustertest.MustTalk(t, l.Info.Nodes[0], "deaf") },
		"killed by a stranger": func(t *testing.T, l *lease.Lease) {
			syscall.Kill(l.Info.Nodes[0].PID, syscall.SIGKILL)
		},
	}
	for name, broke := range breaks {
		t.Run(name, func(t *testing.T) {
			clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
				l := clustertest.Acquire(t, o, clustertest.Request(t, 2))
				clustertest.MustTalk(t, l.Info.Nodes[0], "put kept")
				broke(t, l)
				if name == "crashed" || name == "killed by a stranger" {
					clustertest.Eventually(t, func() string {
						if s, err := l.Look(0); err != nil || s.Up {
							return fmt.Sprintf("the state is %+v, %v", s, err)
						}
						return ""
					})
				}
				clustertest.Release(t, l)
				a := clustertest.Request(t, 2)
				a.Shared = true // takes the data as they are
				l = clustertest.Acquire(t, o, a)
				if got := clustertest.MustTalk(t, l.Info.Nodes[0], "get"); got != "kept" {
					t.Errorf("data %q, want those there were", got)
				}
				errs, err := l.Health(t.Context(), nil)
				if err != nil || len(errs) != 2 || errs[0] != nil || errs[1] != nil {
					t.Errorf("Health() = %v, %v", errs, err)
				}
			})
		})
	}
}

// TestRepaired: what a lease has left broken is repaired when it has ended, not
// only when the next one comes.
func TestRepaired(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		l := clustertest.Acquire(t, o, clustertest.Request(t, 3))
		clustertest.Act(t, l, 0, fault.Kill)
		clustertest.Act(t, l, 1, fault.Pause)
		if s, err := l.Look(1); err != nil || !s.Paused || !s.Up {
			t.Errorf("Look() = %+v, %v", s, err)
		}
		clustertest.Release(t, l)
		clustertest.Eventually(t, func() string {
			for _, n := range clustertest.Clusters(p)[0].Nodes {
				if !n.Up || n.Paused {
					return fmt.Sprintf("%+v", n)
				}
			}
			return ""
		})
	})
}
