package embedded

import (
	"context"
	"crypto/x509"
	"errors"
	"expvar"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/nemesis"
)

// flaws are tests that must not pass.
var flaws = map[string]func(t *testing.T, c *dist.Cluster){
	"fatal": func(t *testing.T, c *dist.Cluster) {
		c.Node(0).Embed(t.Context(), func(context.Context) error { t.Fatal("no configuration"); return nil })
		t.Log("the test goes on")
	},
	"error": func(t *testing.T, c *dist.Cluster) {
		c.Node(0).Embed(t.Context(), func(context.Context) error { return errors.New("no configuration") })
		t.Log("the test goes on")
	},
	"blocks": func(t *testing.T, c *dist.Cluster) {
		c.Node(0).Embed(t.Context(), func(ctx context.Context) error { <-ctx.Done(); return nil })
	},
	"restarted-outside": func(t *testing.T, c *dist.Cluster) {
		a, b := start(t, c.Node(0)), start(t, c.Node(1))
		must(t, a.Close())
		s, err := Open(t.TempDir(), a.addr())
		must(t, err)
		c.Isolate(a.Node)
		s.Send(b.addr(), "isolated")
	},
	"panic": func(t *testing.T, c *dist.Cluster) {
		start(t, c.Node(1)).Every(time.Second, func() { panic("a bug") })
		time.Sleep(2 * time.Second)
		t.Log("the test goes on")
	},
	"panic-in-run": func(t *testing.T, c *dist.Cluster) {
		if c.Node(1).Run(t.Context(), func(context.Context) error { panic("a bug") }) == nil {
			t.Error("no error")
		}
	},
	"overflow": func(t *testing.T, c *dist.Cluster) {
		var recur func() int
		recur = func() int { return recur() + 1 }
		start(t, c.Node(1)).Every(time.Second, func() { recur() })
		time.Sleep(2 * time.Second)
		t.Log("the test goes on")
	},
	"clock": func(t *testing.T, c *dist.Cluster) { start(t, c.Node(0)).Clock().Step(time.Hour) },
	"outside": func(t *testing.T, c *dist.Cluster) {
		s, b := New(), start(t, c.Node(1))
		c.Node(0).Embed(t.Context(), func(context.Context) error {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			return errors.Join(err, s.Start(c.Node(0).Dir(), l))
		})
		c.Isolate(c.Node(0))
		b.Send(s.Addr, "so that the fault hits")
		s.Send(b.addr(), "isolated")
	},
	"outside-killed": func(t *testing.T, c *dist.Cluster) {
		s, b := New(), start(t, c.Node(1))
		c.Node(0).Embed(t.Context(), func(context.Context) error { return s.ListenAndStart(c.Node(0).Dir()) })
		c.Node(0).Kill()
		s.Send(b.addr(), "from the dead")
	},
	"values": func(t *testing.T, c *dist.Cluster) {
		servers := make([]Server, c.Size())
		for i, n := range c.Nodes() {
			n.Embed(t.Context(), func(context.Context) error { return servers[i].ListenAndStart(n.Dir()) })
		}
		c.Isolate(c.Node(1))
		servers[1].Send(servers[2].Addr, "isolated")
	},
	"on-no-node": func(t *testing.T, c *dist.Cluster) {
		a := start(t, c.Node(0))
		start(t, c.Node(1))
		outsider, err := Open(t.TempDir(), "127.0.0.1:0")
		must(t, err)
		c.Isolate(a.Node)
		a.Send(outsider.Addr, "isolated")
	},
	"never-embedded": func(t *testing.T, c *dist.Cluster) { c.Node(2).Kill() },
	"moved-out": func(t *testing.T, c *dist.Cluster) {
		n := c.Node(0)
		relays := dist.Embed(t.Context(), n, func(context.Context, *dist.Node) (*Relay, error) { return NewRelay("nowhere"), nil })
		close(relays.On(n).lines)
		NewRelay("nowhere")
		time.Sleep(time.Second)
		n.Kill()
	},
	"replaced-outside": func(t *testing.T, c *dist.Cluster) {
		a := start(t, c.Node(0))
		must(t, a.Close())
		_, err := Open(t.TempDir(), "127.0.0.1:0")
		must(t, err)
		a.Pause()
	},
	"relay-of-test": func(t *testing.T, c *dist.Cluster) {
		a, b := start(t, c.Node(0)), start(t, c.Node(1))
		useRelay(c, a, b, NewRelay(b.addr()))
	},
	"relay-of-node": func(t *testing.T, c *dist.Cluster) {
		a, b := start(t, c.Node(0)), start(t, c.Node(1))
		var r *Relay
		c.Node(2).Embed(t.Context(), func(context.Context) error { r = NewRelay(b.addr()); return nil })
		useRelay(c, a, b, r)
	},
	"channel": func(t *testing.T, c *dist.Cluster) {
		a, b := start(t, c.Node(0)), start(t, c.Node(1))
		var r *Relay
		must(t, b.Run(t.Context(), func(context.Context) error { r = NewRelay("nowhere"); return nil }))
		useRelay(c, a, b, r)
	},
	"channel-and-assertion": func(t *testing.T, c *dist.Cluster) {
		a, b := start(t, c.Node(0)), start(t, c.Node(1))
		pipe := b.Pipe()
		c.Isolate(a.Node)
		if a.SendOn(pipe, "isolated") == nil {
			t.Error("a minority has taken a write")
		}
	},
	"buffer": func(t *testing.T, c *dist.Cluster) {
		a, b, buffer := start(t, c.Node(0)), start(t, c.Node(1)), NewBuffer()
		b.Drain(buffer)
		time.Sleep(time.Second)
		c.Isolate(a.Node)
		a.Fill(buffer, "isolated")
		time.Sleep(time.Second)
	},
	"peer": func(t *testing.T, c *dist.Cluster) {
		a, b := start(t, c.Node(0)), start(t, c.Node(1))
		c.Isolate(a.Node)
		a.Ask(b.Server, "isolated")
	},
	"dead-peer": func(t *testing.T, c *dist.Cluster) {
		a, b := start(t, c.Node(0)), start(t, c.Node(1))
		b.Kill()
		a.Ask(b.Server, "dead")
	},
	"paused-peer": func(t *testing.T, c *dist.Cluster) {
		a, b := start(t, c.Node(0)), start(t, c.Node(1))
		b.Pause()
		a.Ask(b.Server, "paused")
	},
	"old-instance": func(t *testing.T, c *dist.Cluster) {
		n := c.Node(0)
		servers := dist.Embed(t.Context(), n, open)
		must(t, Say(servers.On(n).Addr, "in memory"))
		n.Kill()
		old := servers.On(n)
		n.Restart(t.Context())
		if !old.HasHeard("in memory") {
			t.Error("the line is lost")
		}
	},
	"never-resumed": func(t *testing.T, c *dist.Cluster) {
		a := start(t, c.Node(0))
		a.Pause()
		a.Append("x", true)
	},
	"global": func(t *testing.T, c *dist.Cluster) {
		n := c.Node(0)
		dist.Embed(t.Context(), n, func(ctx context.Context, n *dist.Node) (*Server, error) {
			expvar.NewInt("requests")
			return open(ctx, n)
		})
		n.Kill()
		n.Restart(t.Context())
	},
	"stop-without-cleanup": func(t *testing.T, c *dist.Cluster) {
		a := start(t, c.Node(0))
		if a.Stop(t.Context()); !slices.Contains(Lines(a.Dir()), "clean") {
			t.Error("the server has not been shut down")
		}
	},
	"local-service": func(t *testing.T, c *dist.Cluster) {
		start(t, c.Node(0)).Kill()
		must(t, Say("127.0.0.1:6379", "hello"))
	},
	"certificate": func(t *testing.T, c *dist.Cluster) {
		start(t, c.Node(0)).Kill()
		must(t, x509.CertificateInvalidError{Reason: x509.Expired})
	},
	"nil-future": func(t *testing.T, c *dist.Cluster) {
		a := start(t, c.Node(0))
		a.Kill()
		a.Submit("x").Await()
	},
	"old-inbox": func(t *testing.T, c *dist.Cluster) {
		n := c.Node(0)
		relays := dist.Embed(t.Context(), n, func(context.Context, *dist.Node) (*Relay, error) { return NewRelay("nowhere"), nil })
		inbox := relays.On(n).lines
		time.Sleep(time.Second)
		n.Kill()
		n.Restart(t.Context())
		time.Sleep(time.Minute)
		n.Run(t.Context(), func(context.Context) error {
			select {
			case inbox <- "lost":
			default:
			}
			return nil
		})
	},
	"program": func(t *testing.T, c *dist.Cluster) {
		start(t, c.Node(0)).Kill()
		must(t, exec.Command("true").Run())
	},
	"leak": func(t *testing.T, c *dist.Cluster) {
		defer wantNoLeak(t)
		a, b := start(t, c.Node(0)), start(t, c.Node(1))
		defer a.Close()
		b.Kill()
		a.Pipe()
	},
	"wrong-sender": func(t *testing.T, c *dist.Cluster) {
		b := newBank(t)
		c.Isolate(c.Node(0))
		c.Node(0).Run(t.Context(), func(ctx context.Context) error { return b.send(ctx, 1, 2) })
	},
	"no-spare": func(t *testing.T, c *dist.Cluster) {
		for range 4 {
			c.Spare()
		}
	},
	"error-of-all": func(t *testing.T, c *dist.Cluster) {
		dist.Embed(t.Context(), c, func(ctx context.Context, n *dist.Node) (*Server, error) {
			if n.Index() == 1 {
				return nil, errors.New("no configuration")
			}
			return open(ctx, n)
		})
		t.Log("the test goes on")
	},
	"old-listener": func(t *testing.T, c *dist.Cluster) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		n := c.Node(0)
		n.Embed(t.Context(), func(context.Context) error { return New().Start(n.Dir(), l) })
		n.Kill()
		n.Restart(t.Context())
	},
	"tempdir": func(t *testing.T, c *dist.Cluster) {
		n, dir := c.Node(0), t.TempDir()
		n.Embed(t.Context(), func(context.Context) error { _, err := Open(dir, "127.0.0.1:0"); return err })
		n.PowerOff(t.Context())
	},
	"race": func(t *testing.T, c *dist.Cluster) {
		shared := 0
		for _, n := range c.Nodes() {
			start(t, n).Every(time.Second, func() { shared++ })
		}
		time.Sleep(2 * time.Second)
	},
}

func useRelay(c *dist.Cluster, from, to *member, r *Relay) {
	c.Isolate(from.Node)
	from.Send(to.addr(), "so that the fault hits")
	from.SendByRelay(r, "isolated")
	time.Sleep(time.Second)
}

// The variable FLAW selects one.
func TestFlawed(t *testing.T) {
	flaw := flaws[os.Getenv("FLAW")]
	if flaw == nil {
		t.Skip("FLAW is not set")
	}
	_, _ = (*dist.Cluster).Isolate, (*dist.Node).PowerOff
	flaw(t, dist.Require(t))
}

func TestWithoutFaults(t *testing.T) {
	_, a, b, _ := startAll(t)
	sentinel := errors.New("the very error")
	must(t, a.Send(b.addr(), "hello"))
	if err := a.Run(t.Context(), func(context.Context) error { return sentinel }); err != sentinel {
		t.Errorf("Run returns %v", err)
	}
	must(t, b.Close())
	b = start(t, b.Node)
	must(t, a.Send(b.addr(), "again"))
	t.Cleanup(func() { must(t, a.Close()) })
}

func TestNemesis(t *testing.T) {
	c, a, b, _ := startAll(t)
	addr := b.addr()
	must(t, a.Close())
	a.Embed(t.Context(), func(context.Context) error { // so that the traffic goes on after a kill
		s, err := Open(a.Dir(), "127.0.0.1:0")
		if err == nil {
			s.Every(10*time.Millisecond, func() { Say(addr, "hello") })
		}
		return err
	})
	nemesis.Run(t, c, nemesis.Options{Rounds: 12}, nemesis.Isolate(nemesis.Any), nemesis.Kill(nemesis.Any))
	must(t, Say(addr, "hello"))
}

// The variable BUG makes the server acknowledge what it has not synced.
func TestSearch(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		n := c.Node(0)
		var newest atomic.Pointer[Server]
		n.Embed(t.Context(), func(context.Context) error {
			s, err := Open(n.Dir(), "127.0.0.1:0")
			newest.Store(s)
			return err
		})
		ctx, stop := context.WithCancel(t.Context())
		var acknowledged []string
		var wg sync.WaitGroup
		wg.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				value := fmt.Sprintf("<%d>", i)
				if n.Run(ctx, func(context.Context) error { return newest.Load().Append(value, os.Getenv("BUG") == "") }) == nil {
					acknowledged = append(acknowledged, value)
				}
				time.Sleep(50 * time.Millisecond)
			}
		})
		t.Faults(c, explore.Only("power-off"))
		stop()
		wg.Wait()
		log := strings.Join(Lines(n.Dir()), "")
		if slices.ContainsFunc(acknowledged, func(value string) bool { return !strings.Contains(log, value) }) {
			t.Error("an acknowledged value is lost")
		}
	})
}

// On real Go, the fault has to skip the subtest, although only its parent has called Require.
func TestFaultInASubtest(t *testing.T) {
	c, a, b, _ := startAll(t)
	t.Run("isolated", func(t *testing.T) {
		c.Isolate(a.Node)
		if a.Send(b.addr(), "hello") == nil {
			t.Error("a line has crossed the partition")
		}
	})
}
