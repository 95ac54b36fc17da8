package verdicts

import (
	"context"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// flawed skips a test that has to fail, unless it is selected by FLAWED.
func flawed(t *testing.T) {
	if os.Getenv("FLAWED") == "" {
		t.Skip("it fails on purpose")
	}
}

func ask(t *testing.T, addr string) {
	t.Helper()
	if got := (Client{Grace: time.Minute}).run(t.Context(), addr); got != served {
		t.Error(got)
	}
}

//dist:nodes=2 ports=echo
func TestServesWithoutPeer(t *testing.T) {
	c := dist.Require(t)
	c.Serve(t.Context(), echo)
	c.Isolate(c.Node(0))
	ask(t, c.Node(1).Addr("echo"))
	c.Heal()
}

func readLocally(context.Context) error { return nil }

//dist:nodes=2 ports=echo
func TestReadsLocally(t *testing.T) {
	c := dist.Require(t)
	c.Isolate(c.Node(0))
	c.Node(0).Do(t.Context(), readLocally)
}

func readWhenTold(ctx context.Context) error {
	l, err := dist.Self(ctx).Listen("echo")
	if err != nil {
		return err
	}
	defer l.Close()
	if err := dist.Emit(ctx, "listening"); err != nil {
		return err
	}
	conn, err := l.Accept()
	if err != nil {
		return err
	}
	return conn.Close()
}

//dist:nodes=2 ports=echo
func TestCallBeginsBeforeFault(t *testing.T) {
	c := dist.Require(t)
	n, done := c.Node(0), make(chan error)
	go func() { done <- n.Do(t.Context(), readWhenTold) }()
	for range dist.Events[string](t.Context(), n) {
		break
	}
	c.Isolate(n)
	Client{OnlyConnects: true, Grace: time.Minute}.run(t.Context(), n.Addr("echo"))
	<-done
}

// gateway passes connections on to the second node.
func gateway(ctx context.Context) error {
	self := dist.Self(ctx)
	l, err := self.Listen("echo")
	for err == nil {
		var in, out net.Conn
		if in, err = l.Accept(); err != nil {
			break
		}
		if out, err = net.Dial("tcp", self.Addrs("echo")[1]); err == nil {
			go io.Copy(in, out)
			go io.Copy(out, in)
		}
	}
	return err
}

//dist:nodes=3 ports=echo
func TestServesThroughGateway(t *testing.T) {
	c := dist.Require(t)
	c.Node(1).Serve(t.Context(), echo)
	c.Node(2).Serve(t.Context(), gateway)
	c.Link(c.Node(1), c.Node(0)).Both().Cut()
	ask(t, c.Node(2).Addr("echo"))
}

//dist:nodes=3 ports=echo
func TestServesOnlyAroundFault(t *testing.T) {
	flawed(t)
	c := dist.Require(t)
	c.Serve(t.Context(), echo)
	ask(t, c.Node(0).Addr("echo"))
	c.Isolate(c.Node(0))
	c.Heal()
	ask(t, c.Node(0).Addr("echo"))
}

//dist:nodes=3 ports=echo
func TestServesFarFromFault(t *testing.T) {
	flawed(t)
	c := dist.Require(t)
	c.Serve(t.Context(), echo)
	c.Link(c.Node(0), c.Node(1)).Cut()
	ask(t, c.Node(2).Addr("echo"))
}

//dist:nodes=2 ports=echo
func TestServesNobody(t *testing.T) {
	flawed(t)
	c := dist.Require(t)
	c.Isolate(c.Node(0))
	c.Serve(t.Context(), echo)
}

func neverListen(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

// startWithoutWait starts the first of two late nodes.
func startWithoutWait(t *testing.T, c *dist.Cluster) {
	c.Node(1).Serve(t.Context(), echo)
	c.Node(0).Start(t.Context(), dist.NoWait())
}

//dist:nodes=2 late=2 ports=echo timeout=3s
func TestNeverReady(t *testing.T) {
	flawed(t)
	c := dist.Require(t)
	c.Node(0).Serve(t.Context(), neverListen)
	startWithoutWait(t, c)
	c.Node(1).Start(t.Context())
	c.Client().Link(c.Node(1)).Delay(time.Millisecond, 0) // which explains nothing
	ask(t, c.Node(1).Addr("echo"))
}

//dist:nodes=2 late=2 ports=echo
func TestNotReadyWithoutPeer(t *testing.T) {
	c := dist.Require(t)
	c.Node(0).Serve(t.Context(), neverListen)
	startWithoutWait(t, c)
}

//dist:nodes=2 late=2 ports=echo
func TestReadyLater(t *testing.T) {
	c := dist.Require(t)
	c.Node(0).Serve(t.Context(), echo)
	c.Node(1).Start(t.Context())
	c.Node(0).Start(t.Context(), dist.NoWait())
}

// TestSimulated makes the bootstrap import the simulator, which DIST_SIMULATE=all needs for the other tests.
//
//dist:nodes=1 ports=echo simulate
func TestSimulated(t *testing.T) {
	c := dist.Require(t)
	c.Serve(t.Context(), echo)
	ask(t, c.Node(0).Addr("echo"))
}
