package control_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/control"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/unattended"
)

// arrive makes a node wait at a barrier, outside any call.
func (n *node) arrive(ctx context.Context, name string) outcome {
	p := n.process()
	return begin(func() error { return p.barrier(ctx, name) })
}

// arrive makes the test wait at a barrier.
func (c *cluster) arrive(ctx context.Context, name string) outcome {
	return begin(func() error { return c.Barrier(ctx, "", name) })
}

// wantMissing checks the error of a barrier. Each of missing is the beginning of "node: reason".
func wantMissing(t *testing.T, err error, arrived []string, missing ...string) {
	t.Helper()
	e := as[*nodeproto.BarrierError](t, err)
	matches := func(m nodeproto.Missing, prefix string) bool { return strings.HasPrefix(m.Node+": "+m.Reason, prefix) }
	if !slices.Equal(e.Arrived, arrived) || !slices.EqualFunc(e.Missing, missing, matches) {
		t.Errorf("arrived: %q, missing: %q; want %q and %q", e.Arrived, e.Missing, arrived, missing)
	}
}

func TestBarrierWaitsForEveryNode(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *cluster) {
		ctx := t.Context()
		c.nodes[2].arrive(ctx, "another")
		for range 2 { // no arrival counts for the next round
			waits := []outcome{c.nodes[0].arrive(ctx, "b"), c.nodes[0].arrive(ctx, "b"), c.nodes[1].arrive(ctx, "b")}
			wantWaiting(t, waits...)
			wantDone(t, append(waits, c.nodes[2].arrive(ctx, "b"))...)
		}
	})
}

func TestTestObservesEachRoundOnce(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *cluster) {
		ctx, n := t.Context(), c.nodes[0]
		wantDone(t, n.arrive(ctx, "b"), n.arrive(ctx, "b"))
		wantDone(t, c.arrive(ctx, "b"), c.arrive(ctx, "b"))
		third := c.arrive(ctx, "b")
		wantWaiting(t, third)
		wantDone(t, n.arrive(ctx, "b"), third)
		wantWaiting(t, c.arrive(ctx, "b"))
	})
}

func TestJoinedBarrierWaitsForTheTest(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *cluster) {
		check(t, c.Join("", "b"))
		ctx, cancel := context.WithCancel(t.Context())
		wait := c.nodes[0].arrive(ctx, "b")
		wantWaiting(t, wait)
		cancel()
		wantMissing(t, wait.now(t), []string{"node-1"}, "the test: it has not called Cluster.Barrier")
		wantDone(t, c.nodes[0].arrive(t.Context(), "b"), c.arrive(t.Context(), "b"))
	})
}

func TestWithdrawnArrivalDoesNotCount(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *cluster) {
		c.nodes[1].arrive(t.Context(), "another")
		ctx, cancel := context.WithCancel(t.Context())
		first := c.nodes[0].arrive(ctx, "b")
		cancel()
		err := first.now(t)
		wantIs(t, err, context.Canceled)
		wantMissing(t, err, []string{"node-1"}, `node-2: it is waiting at barrier "another"`)

		ctx, cancel = context.WithCancel(t.Context())
		second := c.nodes[1].arrive(ctx, "b")
		wantWaiting(t, second)
		cancel()
		wantMissing(t, second.now(t), []string{"node-2"}, "node-1: it arrived, but gave up")
	})
}

// The two requests of a node may be served in either order.
func TestWithdrawalOvertakesArrival(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *cluster) {
		other := c.nodes[1].arrive(t.Context(), "b")
		p, r := c.nodes[0].process(), nodeproto.BarrierRequest{ID: 1, Name: "b"}
		_, err := p.tell(nodeproto.MethodBarrierLeave, r)
		check(t, err)
		body, err := p.tell(nodeproto.MethodBarrier, r)
		check(t, err)
		if answer, err := wire.Unmarshal[nodeproto.BarrierAnswer](body); err != nil || !answer.Failed || !answer.GaveUp {
			t.Errorf("got %+v, %v; want a withdrawn arrival", answer, err)
		}
		wantWaiting(t, other)
	})
}

func TestExitFailsBarrier(t *testing.T) {
	for name, test := range map[string]struct {
		exit func(*node)
		want string
	}{
		"kill":  {(*node).kill, "node-2: killed by the test"},
		"crash": {func(n *node) { n.process().crash() }, "node-2: it has ended (exit status 3)"},
		"after the arrival": {func(n *node) {
			n.arrive(context.Background(), "b")
			n.kill()
		}, "node-2: it had arrived; killed by the test"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, c *cluster) {
				wait := c.nodes[0].arrive(t.Context(), "b")
				test.exit(c.nodes[1])
				wantMissing(t, wait.now(t), []string{"node-1"}, test.want, "node-3: no function is running")
				c.noticed.want(t) // only a node has seen the error

				// Later rounds fail at once, until the node is back.
				wantIs(t, c.nodes[2].arrive(t.Context(), "b").now(t), nodeproto.ErrBarrier)
				check(t, c.nodes[1].start(t.Context()))
				wantDone(t, c.nodes[0].arrive(t.Context(), "b"), c.nodes[1].arrive(t.Context(), "b"), c.nodes[2].arrive(t.Context(), "b"))
			})
		})
	}
}

func TestBarrierExcusesOnlyCrashesThatTheTestSees(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *cluster) {
		c.nodes[1].process().crash()
		settle()
		wantIs(t, c.Barrier(unattended.With(t.Context(), func(error) {}), "", "b"), nodeproto.ErrBarrier)
		c.noticed.want(t)
		wantIs(t, c.Barrier(t.Context(), "", "b"), nodeproto.ErrBarrier)
		c.noticed.want(t, "node-2")
	})
}

func TestBarrierForgetsNodeThatLeaves(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *cluster) {
		wait := c.nodes[0].arrive(t.Context(), "b")
		c.Leave(1)
		wantDone(t, wait)
		c.nodes[1].kill()
		wantDone(t, c.nodes[0].arrive(t.Context(), "b"))
		if c.HasLeft(0) || !c.HasLeft(1) {
			t.Errorf("HasLeft = %t, %t; want false, true", c.HasLeft(0), c.HasLeft(1))
		}
	})
}

func TestBarrierWaitsForPausedNode(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *cluster) {
		c.nodes[0].pause()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := c.Barrier(ctx, "", "b")
		wantIs(t, err, context.DeadlineExceeded)
		wantMissing(t, err, nil, "node-1: paused by the test")
	})
}

func TestEndOfLeaseEndsBarriers(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *cluster) {
		test, node := c.arrive(t.Context(), "b"), c.nodes[0].arrive(t.Context(), "b")
		c.Close()
		wantIs(t, test.now(t), lease.ErrOver)
		wantText(t, node.now(t), "the lease has ended")
		wantText(t, c.nodes[1].arrive(t.Context(), "b").now(t), "the lease has ended")
	})
}

func TestBarriersBelongToOneGroup(t *testing.T) {
	simulate(t, 0, func(t *testing.T, c *cluster) {
		ctx := t.Context()
		api := c.nodes[1].arrive(ctx, "b")
		wantDone(t, c.nodes[3].arrive(ctx, "b"))
		wantWaiting(t, api)
		wantDone(t, api, c.nodes[2].arrive(ctx, "b"))
		wantIs(t, c.Barrier(ctx, "db", "b"), lease.ErrNoBarriers)
		wantText(t, c.Join("", "b"), "the groups db, api, worker")
	}, groups(
		lease.Group{Name: "db", Nodes: 1, Program: &config.Program{Name: "etcd"}},
		lease.Group{Name: "api", Nodes: 2},
		lease.Group{Name: "worker", Nodes: 1},
	))
}

func TestBarrierIgnoresLateNode(t *testing.T) {
	simulate(t, 0, func(t *testing.T, c *cluster) {
		check(t, c.nodes[0].start(t.Context()))
		wantDone(t, c.nodes[0].arrive(t.Context(), "b"))
		check(t, c.nodes[1].start(t.Context()))
		wantWaiting(t, c.nodes[0].arrive(t.Context(), "b"))
	}, groups(lease.Group{Nodes: 2, Late: 2}))
}

// Among the calls of one CallAll, a function that has returned can no longer arrive.
func TestReturnFailsBarrierOfItsStep(t *testing.T) {
	for function, want := range map[string]string{
		"echo": "node-2: its function returned without reaching the barrier",
		"fail": "node-2: its function failed: no quorum",
	} {
		t.Run(function, func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, c *cluster) {
				step := control.WithStep(t.Context())
				wait := c.nodes[0].begin(step, "meet", "b")
				c.nodes[1].call(control.WithStep(t.Context()), function, "in another step")
				wantWaiting(t, wait)
				c.nodes[1].call(step, function, "no quorum")
				// node-3 is late, and node-1 has failed only as a consequence, so neither is blamed.
				for _, err := range []error{wait.now(t), c.nodes[2].begin(step, "meet", "b").now(t)} {
					wantIs(t, err, nodeproto.ErrBarrier)
					if _, reasons, _ := strings.Cut(err.Error(), "\n"); strings.TrimSpace(reasons) != want {
						t.Errorf("got %q, want only the reason %q", err, want)
					}
				}
			})
		})
	}
}

func TestWaits(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *cluster) {
		ctx := t.Context()
		before := c.Waits()
		waits := []outcome{c.nodes[0].begin(ctx, "meet", "a"), c.nodes[1].arrive(ctx, "b"), c.arrive(ctx, "b")}
		c.nodes[2].pause()
		w := c.Waits()
		if want := []lease.NodeWaits{{Calls: 1, Barriers: 1}, {Barriers: 1}, {Frozen: true}}; !slices.Equal(w.Nodes, want) {
			t.Errorf("nodes: got %+v, want %+v", w.Nodes, want)
		}
		if w.Test != 1 || w.Deadline || w.Epoch == before.Epoch {
			t.Errorf("got %+v, want one wait of the test, no deadline and a new epoch", w)
		}

		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		c.nodes[1].begin(short, "meet", "b")
		if !c.Waits().Deadline {
			t.Error("the deadline of a call is not reported")
		}
		time.Sleep(time.Minute)
		if c.Waits().Deadline {
			t.Error("a deadline is reported after its call has returned")
		}

		c.FailBarriers()
		wantIs(t, waits[0].now(t), nodeproto.ErrBarrier)
		for _, wait := range waits[1:] {
			wantMissing(t, wait.now(t), []string{"node-2"}, `node-1: it is waiting at barrier "a"`, "node-3: paused by the test")
		}
	})
}

func TestTestDoesNotWaitForFailedFunction(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *cluster) {
		n, ctx := c.nodes[0], t.Context()
		wait := c.arrive(ctx, "b")
		time.Sleep(time.Second)
		n.call(control.WithStep(ctx), "fail", "no quorum")
		settle()
		wantDone(t, n.begin(ctx, "meet", "b"), wait) // the next function has come in time

		wait = c.arrive(ctx, "b")
		n.call(control.WithStep(ctx), "fail", "no quorum")
		time.Sleep(time.Second)
		wantMissing(t, wait.now(t), nil, "node-1: its function failed: no quorum")
	})
}
