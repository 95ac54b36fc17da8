package dist_test

import (
	"context"
	"testing"

	"github.com/distkit/dist"
)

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
