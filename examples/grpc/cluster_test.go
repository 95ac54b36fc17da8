package counter

//go:generate go tool distgen

import (
	"context"
	"testing"

	"go.uber.org/goleak"

	"github.com/distkit/dist"
)

func serve(ctx context.Context) error {
	ln, err := dist.Self(ctx).Listen("grpc")
	if err != nil {
		return err
	}
	return (&Server{Dir: dist.Self(ctx).Dir()}).Serve(ctx, ln)
}

// addOnFirst runs on any node, as a client of the first one.
func addOnFirst(ctx context.Context, r *AddRequest) (*AddResponse, error) {
	return add(ctx, dist.Self(ctx).Addrs("grpc")[0], r)
}

//dist:nodes=2 ports=grpc
func TestCountSurvivesKill(t *testing.T) {
	t.Cleanup(func() { goleak.VerifyNone(t, sharedServer) }) // before Require, so it runs after the cluster is gone
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, serve)

	for _, want := range []int64{2, 4} {
		got, err := dist.Call(ctx, c.Node(1), addOnFirst, &AddRequest{Name: "visits", Delta: 2})
		if err != nil || got.GetValue() != want {
			t.Fatalf("got %v, %v; want %d", got, err, want)
		}
		c.Node(0).Kill()
		c.Node(0).Restart(ctx)
	}
}
