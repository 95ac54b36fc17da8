package control_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/control"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/diagnostics"
)

const ready = nodeproto.MethodReady

func (n *node) serve(ctx context.Context, function, argument string) error {
	_, err := n.cluster.Call(ctx, n.index, "serve "+function, nodeproto.MethodServe+function, []byte(argument))
	return err
}

// reports returns a handler for nodeproto.MethodStatus.
func reports(status nodeproto.Status) handler {
	return func(context.Context, *process, []byte) ([]byte, error) { return wire.Marshal(status) }
}

func TestRestartRepeatsServices(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *cluster) {
		n, ctx := c.nodes[0], t.Context()
		check(t, n.serve(ctx, "kv", "old"))
		check(t, n.serve(ctx, "admin", ""))
		check(t, n.serve(ctx, "kv", "ignored")) // the node decides whether that is a mistake
		n.received.take()
		n.kill()
		check(t, n.start(ctx))
		n.received.want(t, "serve:kv old", ready, "serve:admin", ready)

		n.kill()
		check(t, n.serve(ctx, "kv", "new"))
		check(t, n.start(ctx))
		n.received.want(t, "serve:kv new", ready, "serve:admin", ready)
		if !c.Serves(0) || c.Serves(1) {
			t.Errorf("Serves = %t, %t; want true, false", c.Serves(0), c.Serves(1))
		}
	})
}

func TestLateNodeServesFromItsFirstStart(t *testing.T) {
	simulate(t, 0, func(t *testing.T, c *cluster) {
		n, argument := c.nodes[0], []byte("first")
		_, err := c.Call(t.Context(), 0, "serve kv", nodeproto.MethodServe+"kv", argument)
		check(t, err)
		clear(argument) // the caller may reuse it
		check(t, n.start(t.Context()))
		n.received.want(t, "serve:kv first", ready)
	}, groups(lease.Group{Nodes: 1, Late: 1, Start: startTimeout}))
}

func TestCallsWaitForRestartedServices(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		check(t, n.serve(t.Context(), "kv", ""))
		n.kill()
		n.on(ready, after(5*time.Second))
		restart := begin(func() error { return n.start(t.Context()) })
		ctx, cancel := context.WithCancel(t.Context())
		call, impatient := n.begin(t.Context(), "echo", ""), n.begin(ctx, "echo", "")
		wantWaiting(t, restart, call, impatient)
		cancel()
		wantIs(t, impatient.now(t), context.Canceled)
		time.Sleep(4 * time.Second)
		wantDone(t, restart, call)
	})
}

// A service is forgotten if it fails to start by its own fault, and kept if the test has interfered.
func TestServeFails(t *testing.T) {
	for name, test := range map[string]struct {
		ready     handler
		interfere func(n *node, cancel func())
		text      string
		kept      bool
	}{
		"error":   {ready: func(context.Context, *process, []byte) ([]byte, error) { return nil, errors.New("refused") }, text: "refused"},
		"crash":   {ready: crash, text: "exit status 3"},
		"timeout": {ready: hang, text: "nothing listens on port http (127.0.0.1:80)"},
		"kill":    {hang, func(n *node, _ func()) { n.kill() }, "killed by the test", true},
		"cancel":  {hang, func(_ *node, cancel func()) { cancel() }, context.Canceled.Error(), true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, func(t *testing.T, c *cluster) {
				n := c.nodes[0]
				n.on(ready, test.ready)
				n.on(nodeproto.MethodStatus, reports(nodeproto.Status{Unbound: []string{"http"}, Listen: map[string]string{"http": "127.0.0.1:80"}}))
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				serve := begin(func() error { return n.serve(ctx, "kv", "") })
				if test.interfere != nil {
					test.interfere(n, cancel)
				}
				wantText(t, <-serve, test.text)
				if c.Serves(0) != test.kept {
					t.Errorf("Serves = %t, want %t", c.Serves(0), test.kept)
				}
			})
		})
	}
}

func TestServeRefusesPausedNode(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *cluster) {
		c.nodes[0].pause()
		wantText(t, c.nodes[0].serve(t.Context(), "kv", ""), "paused")
		c.nodes[0].received.want(t)
	})
}

func TestServiceIsSlowAfterRestart(t *testing.T) {
	for name, test := range map[string]struct {
		status   handler
		debugged bool
		want     diagnostics.Code // "": the restart succeeds
	}{
		"it does not listen":       {status: reports(nodeproto.Status{Unbound: []string{"http"}}), want: diagnostics.NodeNotListening},
		"the node hangs":           {status: hang, want: diagnostics.NodeHung},
		"it listens after all":     {status: reports(nodeproto.Status{Serves: true})},
		"it stops at a breakpoint": {status: hang, debugged: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, func(t *testing.T, c *cluster) {
				n := c.nodes[0]
				check(t, n.serve(t.Context(), "kv", ""))
				n.kill()
				n.on(ready, after(2*startTimeout))
				n.on(nodeproto.MethodStatus, test.status)
				if err := n.start(t.Context()); test.want == "" {
					check(t, err)
				} else if got := as[*diagnostics.Diagnosis](t, err).Code; got != test.want {
					t.Errorf("got %s, want %s", got, test.want)
				}
				if running := n.Current().Running(); running != (test.want == "") || !c.Serves(0) {
					t.Errorf("running: %t, serves: %t; want the service kept, and the node down only after an error", running, c.Serves(0))
				}
			}, func(c *control.Config) { c.Debugged = test.debugged })
		})
	}
}

func TestServiceCrashesAfterRestart(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		check(t, n.serve(t.Context(), "kv", ""))
		n.kill()
		n.on(ready, crash)
		if lost := as[*supervisor.LostError](t, n.start(t.Context())); lost.Exit.Code != 3 || lost.Diagnosis == nil {
			t.Errorf("got %+v, want the diagnosed exit with status 3", *lost)
		}
		n.on(ready, after(time.Millisecond))
		n.received.take()
		check(t, n.start(t.Context()))
		n.received.want(t, "serve:kv", ready)
		c.served.want(t, "pid 1: ok", "pid 2: lost", "pid 3: ok")
	})
}

func TestRetire(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*node)
		want   bool
	}{
		"running": {func(*node) {}, true},
		"down":    {(*node).kill, false},
		"paused":  {(*node).pause, false},
		"hung":    {func(n *node) { n.on(nodeproto.MethodRetire, hang) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 2, func(t *testing.T, c *cluster) {
				check(t, c.nodes[0].serve(t.Context(), "kv", ""))
				test.change(c.nodes[0])
				if got := c.Retire(t.Context(), 0); got != test.want {
					t.Errorf("Retire = %t, want %t", got, test.want)
				}
				if c.Retire(t.Context(), 1) {
					t.Error("a node without services was retired")
				}
			})
		})
	}
}
