//go:build linux

package serve

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
)

// greet tells each connection the variable GREETING, and how often the node has started. With GREETING=never it does not listen.
func greet(ctx context.Context) error {
	self := dist.Self(ctx)
	if os.Getenv("GREETING") == "never" {
		<-ctx.Done()
		return nil
	}
	starts, _ := os.ReadFile(filepath.Join(self.Dir(), "starts"))
	starts = append(starts, '+')
	if err := os.WriteFile(filepath.Join(self.Dir(), "starts"), starts, 0o600); err != nil {
		return err
	}
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() { fmt.Println("got", <-hangups) }()
	ln, err := self.Listen("greet")
	for err == nil {
		var conn net.Conn
		if conn, err = ln.Accept(); err == nil {
			fmt.Fprintf(conn, "%s%s", os.Getenv("GREETING"), starts)
			conn.Close()
		}
	}
	return err
}

func greetingAt(ctx context.Context, addr string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	text, err := io.ReadAll(conn)
	return string(text), err
}

func wantGreeting(t *testing.T, n *dist.Node, want string) {
	t.Helper()
	dist.Eventually(t, 10*time.Second, func(t testing.TB) {
		if got, err := greetingAt(t.Context(), n.Addr("greet")); got != want {
			t.Errorf("%s says %q (%v), want %q", n.Name(), got, err, want)
		}
	})
}

//dist:nodes=2 late=1 ports=greet
func TestSettingsHoldUntilTheNextStart(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, greet)
	n := c.Node(1)
	if !c.Node(0).Running() || n.Running() {
		t.Fatal("late=1 has not kept exactly the last node down")
	}
	n.Start(ctx, dist.Env("GREETING=hello from {{.Name}}"))
	wantGreeting(t, n, "hello from node-2+")
	n.Restart(ctx)
	wantGreeting(t, n, "hello from node-2++")
	if err := n.Try().Start(ctx); err == nil || !strings.Contains(err.Error(), "the node is running") {
		t.Errorf("Start of a running node = %v", err)
	}
	n.Kill()
	if err := n.Try().Start(ctx, dist.Args("-v")); err == nil || !strings.Contains(err.Error(), "dist.Serve") {
		t.Errorf("Start with arguments = %v", err)
	}
	if err := n.Try().Start(ctx, dist.Env("GREETING={{.Unknown}}")); err == nil || !strings.Contains(err.Error(), "dist.Env is wrong") {
		t.Errorf("Start with a wrong template = %v", err)
	}
	n.Start(ctx, dist.Env("GREETING=never"), dist.NoWait())
	n.Kill()
	c.Start(ctx)
	wantGreeting(t, n, "+++")
	wantGreeting(t, c.Node(0), "+")
	if c.Try().Start(ctx, dist.Env("GREETING=lost")) == nil {
		t.Error("Start has accepted settings that no node gets")
	}
}

//dist:nodes=1 late=1 ports=greet
func TestHealthyOnlyOnceItListens(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, greet)
	if err := c.WaitHealthy(ctx); err == nil || !strings.Contains(err.Error(), "call Start") {
		t.Errorf("WaitHealthy before any start = %v", err)
	}
	c.Start(ctx, dist.Env("GREETING=never"), dist.NoWait())
	brief, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	if c.WaitHealthy(brief) == nil {
		t.Error("a node is healthy whose server does not listen")
	}
	c.Node(0).Kill()
	c.Start(ctx, dist.NoWait())
	if err := c.WaitHealthy(ctx); err != nil {
		t.Error(err)
	}
}

//dist:nodes=2 late=2 ports=greet
func TestForgetsToStart(t *testing.T) {
	if os.Getenv(envSubject) != "late" {
		t.Skip("TestServerThatNeverRanIsNoPass runs this one")
	}
	dist.Require(t).Serve(t.Context(), fails)
}

func TestServerThatNeverRanIsNoPass(t *testing.T) {
	t.Parallel()
	cmd := subject(t, "late")
	cmd.Args = append(cmd.Args, "-test.run=^TestForgetsToStart$")
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "not checked: TestForgetsToStart: no node was started") {
		t.Errorf("%v; want a failure for the gap:\n%s", err, out)
	}
}

//dist:nodes=1 ports=greet
func TestSignal(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, greet)
	n := c.Node(0)
	n.Signal(syscall.SIGHUP)
	if _, err := n.WaitLog(ctx, "got hangup"); err != nil {
		t.Error(err)
	}
	if err := n.Try().Signal(syscall.SIGKILL); err == nil || !n.Running() {
		t.Errorf("Signal(SIGKILL) = %v, want a refusal", err)
	}
}

// hearSecond returns the greeting of the second node, at the address that this node knows.
func hearSecond(ctx context.Context, _ struct{}) (string, error) {
	return greetingAt(ctx, dist.Self(ctx).Addrs("greet")[1])
}

//dist:nodes=2 ports=greet
func TestMove(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, greet)
	peer, n := c.Node(0), c.Node(1)
	old := n.Addr("greet")
	n.Move()
	n.Start(ctx)
	wantGreeting(t, n, "++")
	if got, _ := greetingAt(ctx, old); got != "" {
		t.Errorf("the old address answers %q", got)
	}
	if got, _ := dist.Call(ctx, peer, hearSecond, struct{}{}); got != "" {
		t.Errorf("a running peer has learnt the new address: it hears %q", got)
	}
	peer.Restart(ctx)
	dist.Eventually(t, 10*time.Second, func(t testing.TB) {
		if got, err := dist.Call(ctx, peer, hearSecond, struct{}{}); got != "++" {
			t.Errorf("a restarted peer hears %q (%v)", got, err)
		}
	})
	c.Isolate(n)
	if got, _ := dist.Call(ctx, peer, hearSecond, struct{}{}); got != "" {
		t.Errorf("the new address escapes a partition: the peer hears %q", got)
	}
}

//dist:nodes=1
func TestMoveNeedsPorts(t *testing.T) {
	n := dist.Require(t).Node(0)
	if err := n.Try().Move(); err == nil || !strings.Contains(err.Error(), "no ports") || !n.Running() {
		t.Errorf("Move = %v, want a refusal that leaves the node running", err)
	}
}

//dist:nodes=3 ports=greet
func TestSearchMoves(t *testing.T) {
	testenv.NeedExtended(t)
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), greet)
		before := c.Addrs("greet")
		for _, n := range c.Nodes() {
			n.Kill()
		}
		c.Start(t.Context(), dist.Env("GREETING=hello"))
		first := c.Role("first", func(ctx context.Context, n *dist.Node) (bool, error) {
			_, err := greetingAt(ctx, n.Addr("greet"))
			return n.Index() == 0, err
		})
		t.Faults(c, explore.Only("kill"), explore.Also("move"), explore.Role("first", first.Find))
		for _, f := range c.Faults() {
			if n := slices.IndexFunc(c.Nodes(), func(n *dist.Node) bool { return n.Name() == f.Nodes[0] }); f.Kind == "move" && c.Node(n).Addr("greet") == before[n] {
				t.Errorf("%s has been moved, and has its old address", f.Nodes[0])
			}
		}
		for _, n := range c.Nodes() {
			if got, err := greetingAt(t.Context(), n.Addr("greet")); !strings.HasPrefix(got, "hello++") {
				t.Errorf("%s says %q (%v): it has lost its settings or its data", n.Name(), got, err)
			}
		}
	})
}
