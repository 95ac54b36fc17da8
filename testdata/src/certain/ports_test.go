package certain

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/distkit/dist"
)

//dist:nodes=3 ports=http
func TestPorts(t *testing.T) {
	c := dist.Require(t)
	c.Node(0).Addr("http")
	c.Node(0).Addr("htpp") // want `TestPorts has no port "htpp"; did you mean http\? \[nosuchport\]`
	c.Addrs("gossip")      // want `TestPorts has no port "gossip"; add it to ports= in the directive, or to dist.Ports`
	for _, n := range c.Nodes() {
		addr(n, "metrics") // want `no port "metrics"`
	}
	c.Addrs(os.Getenv("PORT"))
}

func addr(n *dist.Node, port string) string { return n.Addr(port) }

func start(ctx context.Context, _ int) (int, error) {
	self := dist.Self(ctx)
	if _, err := self.Listen("http"); err != nil { // want `TestNoPorts has no port "http"`
		return 0, err
	}
	go func() { self.ListenPacket("udp") }() // want `TestNoPorts has no port "udp"`
	for range 3 {
		if self.Index() == 0 {
			break
		}
	}
	announce(self)
	return 0, nil
}

func announce(self *dist.Local) {
	self.ListenAddr("http") // want `TestNoPorts has no port "http"`
	self.Addr("http")       // want `TestNoPorts has no port "http"`
	self.Addrs("http")      // want `TestNoPorts has no port "http"`
}

//dist:nodes=3 // the fix goes before this
func TestNoPorts(t *testing.T) { dist.CallAll(t.Context(), dist.Require(t), start, 0) }

func TestOption(t *testing.T) {
	dist.CallAll(t.Context(), newCluster(t, dist.Ports("http", "udp")), start, 0)
}

func newCluster(t *testing.T, opts ...dist.Option) *dist.Cluster { // want newCluster:"requires"
	return dist.Require(t, append([]dist.Option{dist.Nodes(3)}, opts...)...)
}

func listen(ctx context.Context, port string) (int, error) {
	_, err := dist.Self(ctx).Listen(port)
	return 0, err
}

func TestArgument(t *testing.T) {
	n := dist.Require(t, dist.Ports("http")).Node(0)
	dist.Call(t.Context(), n, listen, "http")
	dist.Call(t.Context(), n, listen, "gossip") // want `TestArgument has no port "gossip"`
	dist.Call(t.Context(), n, Admin, 0)         // want `TestArgument has no port "admin" \(at server.go:9\)`
}

func TestSubtestPorts(t *testing.T) {
	t.Run("http", func(t *testing.T) {
		dist.Require(t, dist.Ports("http"))
		t.Run("inherits", func(t *testing.T) { dist.Require(t).Addrs("http") })
	})
	t.Run("gossip", func(t *testing.T) {
		dist.Require(t, dist.Ports("gossip")).Addrs("http") // want `TestSubtestPorts has no port "http"`
	})
}

func TestSubtestsOfOneHelper(t *testing.T) {
	t.Run("first", func(t *testing.T) { newCluster(t, dist.Ports("http")).Addrs("http") })
	t.Run("second", func(t *testing.T) {
		newCluster(t, dist.Ports("http"))
		dist.Require(t).Addrs("http")
	})
}

func broker(ctx context.Context, _ int) (string, error) {
	return dist.Self(ctx).Addr("amqp"), nil // want `group worker of TestGroupPorts has no port "amqp"`
}

func worker(ctx context.Context, _ int) (int, error) {
	dist.Self(ctx).Group("broker").Addrs("amqp")
	dist.Self(ctx).Group("store").Addrs("sql")
	dist.Self(ctx).Group("broker").Addrs("stats") // want `group broker of TestGroupPorts has no port "stats"`
	return 0, nil
}

//dist:nodes=2 group=broker ports=amqp
//dist:nodes=2 group=worker ports=stats
//dist:nodes=1 group=store program=postgres
func TestGroupPorts(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	dist.CallAll(ctx, c.Group("broker"), broker, 0)
	dist.CallAll(ctx, c.Group("worker"), worker, 0)
	dist.CallNodes(ctx, c.Group("worker").Nodes(), broker, 0)
	c.Node(0).Addr("amqp")
	c.Group("store").Addrs("sql")
	c.Group("worker").Node(0).Addr("amqp") // want `group worker of TestGroupPorts has no port "amqp"`
	c.Addrs("amqp")                        // want `group worker of TestGroupPorts has no port "amqp"`
}

//dist:nodes=3 program=etcd
func TestProgram(t *testing.T) { dist.Require(t).Addrs("client") }

func TestComputedPorts(t *testing.T) {
	dist.Require(t, dist.Nodes(1), dist.Ports(os.Args...)).Addrs("client")
}

// A function of several tests may branch on what each has.
func shared(ctx context.Context, metrics bool) (int, error) {
	self := dist.Self(ctx)
	if metrics {
		self.Listen("metrics")
	}
	switch self.Index() {
	case 7:
		self.Listen("metrics")
	}
	_ = metrics && self.Addr("metrics") != ""
	later := func() { self.Listen("metrics") }
	if !metrics {
		return 0, nil
	}
	later()
	self.Listen("metrics")
	return 0, nil
}

//dist:nodes=1
func TestWithoutMetrics(t *testing.T) { dist.CallAll(t.Context(), dist.Require(t), shared, false) }

//dist:nodes=1
func TestExpectsError(t *testing.T) {
	n := dist.Require(t).Node(0)
	if _, err := dist.Call(t.Context(), n, listen, "none"); err == nil {
		t.Error("no error")
	}
	_, err := dist.Call(t.Context(), n, listen, "none")
	if err == nil {
		t.Error("no error")
	}
}

//dist:nodes=1
func TestTries(t *testing.T) { dist.Call(t.Context(), dist.Require(t).Node(0).Try(), listen, "none") }

//dist:nodes=1
func TestExpectsPanicError(t *testing.T) {
	_, err := dist.CallAll(t.Context(), dist.Require(t), listen, "none")
	t.Log(errors.As(err, new(*dist.PanicError)))
}

var starters = []func(*testing.T) *dist.Cluster{
	func(t *testing.T) *dist.Cluster { return dist.Require(t, dist.Ports("hidden")) },
}

//dist:nodes=1
func TestHiddenRequire(t *testing.T) {
	starters[0](t)
	dist.Require(t).Addrs("hidden")
}
