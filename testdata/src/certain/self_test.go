package certain

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//dist:nodes=1
func TestSelf(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	dist.Self(ctx)               // want `dist.Self panics with a context from t.Context\(\), which belongs to no node: run this code on a node, with Do or dist.Call, or use the test's \*dist.Cluster \[notonnode\]`
	dist.T(context.Background()) // want `dist.T panics with a context from context.Background\(\)`
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	dist.Emit(context.WithoutCancel(ctx), 1) // want `dist.Emit panics`
	direct(ctx, 0)
	dist.CallAll(ctx, c, onNode, 0)
	panics(func() { dist.Self(ctx) })
	explore.Run(t, func(t *explore.T) {
		dist.Self(t.Context()) // want `dist.Self panics`
	})
}

func TestSelfWithoutCluster(t *testing.T) {
	dist.Self(context.TODO()) // want `dist.Self panics`
}

func direct(ctx context.Context, _ int) (int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return dist.Self(ctx).Index(), nil // want `dist.Self panics with a context from t.Context\(\)`
}

func onNode(ctx context.Context, _ int) (int, error) {
	dist.Self(context.WithoutCancel(ctx))
	dist.Self(dist.T(ctx).Context())
	dist.Self(dist.Self(ctx).Context())
	replaced := context.Background()
	replaced = ctx
	dist.Self(replaced)
	dist.Self(context.Background()) // want `pass the context that the node function receives`
	return 0, nil
}
