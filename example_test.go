package dist_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// A test usually states what it needs in a directive above its function, such as
// //dist:nodes=3 ports=http, and calls dist.Require(t). Options can say the same in code.
// Either way, run go generate before go test.
func ExampleRequire() {
	_ = func(t *testing.T) { // func TestCluster(t *testing.T)
		c := dist.Require(t, dist.Nodes(3), dist.Ports("http"))
		for _, n := range c.Nodes() {
			t.Logf("%s is process %d, with the address %s", n.Name(), n.PID(), n.Addr("http"))
		}
	}
}

func ExampleNode_Restart() {
	var (
		t *testing.T
		n *dist.Node // dist.Require(t).Node(0)
	)
	n.Kill()
	// The node keeps its directory and its addresses.
	if err := n.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func ExampleCluster_Partition() {
	var (
		t   *testing.T
		c   *dist.Cluster          // dist.Require(t), with five nodes
		put func(*dist.Node) error // writes to your system, with a timeout
	)
	minority, majority := c.Nodes()[:2], c.Nodes()[2:]
	c.Partition(minority, majority)
	if err := put(minority[0]); err == nil {
		t.Error("the minority accepted a write")
	}
	c.Heal()
}

func ExampleCluster_Link() {
	var c *dist.Cluster // dist.Require(t)

	a, b := c.Node(0), c.Node(1)
	c.Link(a, b).Cut()                                            // one direction only
	c.Link(b, a).Delay(100*time.Millisecond, 20*time.Millisecond) // latency and jitter
	c.Link(a, b).Both().Heal()
}

func ExampleEventually() {
	var (
		t *testing.T
		n *dist.Node // dist.Require(t).Node(0)
	)
	// The function is retried until it passes. Only the last attempt can fail the test.
	dist.Eventually(t, 10*time.Second, func(t testing.TB) {
		resp, err := http.Get("http://" + n.Addr("http") + "/leader")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Errorf("no leader yet: %s", resp.Status)
		}
	})
}

// greet runs on a node. Such a function must be declared at package level, and its
// argument and result are copied between the processes.
func greet(ctx context.Context, name string) (string, error) {
	return "hello " + name + ", from " + dist.Self(ctx).Name(), nil
}

func ExampleCall() {
	var (
		t *testing.T
		c *dist.Cluster // dist.Require(t)
	)
	one, err := dist.Call(t.Context(), c.Node(0), greet, "gopher")
	if err != nil {
		t.Fatal(err)
	}
	t.Log(one) // hello gopher, from node-1

	// CallAll calls every node concurrently, and returns the results in node order.
	all, err := dist.CallAll(t.Context(), c, greet, "gopher")
	if err != nil {
		t.Fatal(err)
	}
	t.Log(all)
}

// serve is an ordinary server: it blocks.
func serve(ctx context.Context) error {
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(ln, http.FileServer(http.Dir(dist.Self(ctx).Dir())))
}

func ExampleCluster_Serve() {
	var (
		t *testing.T
		c *dist.Cluster // dist.Require(t), with ports=http
	)
	c.Serve(t.Context(), serve) // returns when all nodes listen
	c.Node(0).Kill()
	c.Node(0).Restart(t.Context()) // runs serve again
}
