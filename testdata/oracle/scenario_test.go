package oracle

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
)

var flaws = []Flaw{None, Forgets, Unsynced, Alone, Careless}

// A fault returns its repair.
type fault struct {
	name   string
	inject func(ctx context.Context, c *dist.Cluster, primary, backup *dist.Node) (repair func())
}

func faults() []fault {
	return []fault{
		onNode("kill-primary", 0, func(_ context.Context, n *dist.Node) { n.Kill() }),
		onNode("kill-backup", 1, func(_ context.Context, n *dist.Node) { n.Kill() }),
		onNode("stop-backup", 1, func(ctx context.Context, n *dist.Node) { n.Stop(ctx) }),
		onNode("power-off-primary", 0, func(ctx context.Context, n *dist.Node) { n.PowerOff(ctx) }),
		onNode("power-off-backup", 1, func(ctx context.Context, n *dist.Node) { n.PowerOff(ctx) }),
		onNode("pause-primary", 0, func(_ context.Context, n *dist.Node) { n.Pause() }),
		onNode("pause-backup", 1, func(_ context.Context, n *dist.Node) { n.Pause() }),
		onNode("disk-error-primary", 0, func(_ context.Context, n *dist.Node) { n.Disk().Fail(syscall.EIO) }),
		onNode("disk-error-backup", 1, func(_ context.Context, n *dist.Node) { n.Disk().Fail(syscall.EIO) }),
		onLink("cut", func(l *dist.Link) { l.Cut() }),
		onLink("sever", func(l *dist.Link) { l.Sever() }),
		onLink("delay", func(l *dist.Link) { l.Delay(Timeout/10, 0) }),
		{"isolate", func(_ context.Context, c *dist.Cluster, primary, _ *dist.Node) func() {
			c.Isolate(primary)
			return func() { c.Heal() }
		}},
	}
}

func onNode(name string, i int, inject func(context.Context, *dist.Node)) fault {
	return fault{name, func(ctx context.Context, c *dist.Cluster, _, _ *dist.Node) func() {
		n := c.Node(i)
		inject(ctx, n)
		return func() {
			switch n.Disk().Heal(); {
			case !n.Running():
				n.Restart(ctx)
			case strings.HasPrefix(name, "pause"):
				n.Resume()
			}
		}
	}}
}

func onLink(name string, inject func(*dist.Link)) fault {
	return fault{name, func(_ context.Context, c *dist.Cluster, primary, backup *dist.Node) func() {
		inject(c.Link(primary, backup))
		return func() { c.Heal() }
	}}
}

// A client is how the test reaches the stores.
type client struct {
	put func(value string) error
	has func(node int, value string) bool
}

// play writes before, during and after a fault. It logs what was acknowledged, and whether both stores have that.
func play(t *testing.T, c *dist.Cluster, cl client, f fault) {
	var acknowledged []string
	write := func(values ...string) {
		for _, value := range values {
			done := make(chan error, 1)
			go func() { done <- cl.put(value) }()
			select {
			case err := <-done:
				if err == nil {
					acknowledged = append(acknowledged, value)
				}
			case <-time.After(3 * Timeout):
			}
		}
	}
	write("a", "b", "c")
	repair := f.inject(t.Context(), c, c.Node(0), c.Node(1))
	write("during")
	repair()
	time.Sleep(time.Minute) // for what TCP sends again
	write("after")
	verdict := "kept"
	for _, value := range acknowledged {
		if !cl.has(0, value) || !cl.has(1, value) {
			verdict = "lost"
		}
	}
	t.Logf("verdict of %s: %s %s", t.Name(), verdict, strings.Join(acknowledged, " "))
}

func overTCP(addr func(node int) string) client {
	return client{
		put: func(value string) error { return Ask(addr(0), "put", value, 3*Timeout) },
		has: func(node int, value string) bool { return Ask(addr(node), "has", value, Timeout) == nil },
	}
}

type settings struct {
	Flaw   Flaw
	Backup string
}

func serve(ctx context.Context, in settings) error {
	s := &Store{Flaw: in.Flaw, Replicate: func(value string) error { return Ask(in.Backup, "apply", value, Timeout) }}
	return s.Start(dist.Self(ctx).Dir(), dist.Self(ctx).ListenAddr("store"))
}

//dist:nodes=2 ports=store simulate=only
func TestProcesses(t *testing.T) {
	for _, flaw := range flaws {
		for _, f := range faults() {
			t.Run(fmt.Sprint(flaw, ",", f.name), func(t *testing.T) {
				c := dist.Require(t)
				dist.Serve(t.Context(), c, serve, settings{flaw, c.Node(1).Addr("store")})
				play(t, c, overTCP(func(node int) string { return c.Node(node).Addr("store") }), f)
			})
		}
	}
}
