package certain

import (
	"context"
	"testing"

	"github.com/distkit/dist"
)

func serve(ctx context.Context) error {
	_, err := dist.Self(ctx).Listen("http") // want `TestServe has no port "http"` `group worker of TestServeGroups has no port "http"`
	return err
}

func serveOn(ctx context.Context, port string) error {
	_, err := dist.Self(ctx).Listen(port)
	return err
}

func check(ctx context.Context) error {
	dist.Self(ctx).Addrs("gossip") // want `TestServe has no port "gossip"`
	return nil
}

func TestServe(t *testing.T) {
	c := dist.Require(t, dist.Nodes(3))
	c.Serve(t.Context(), serve)
	c.Node(0).Do(t.Context(), check)
	dist.Serve(t.Context(), c, serveOn, "udp") // want `TestServe has no port "udp"`
}

//dist:nodes=1 group=broker ports=http
//dist:nodes=1 group=worker
func TestServeGroups(t *testing.T) {
	c := dist.Require(t)
	dist.Serve(t.Context(), c.Group("broker"), serveOn, "http")
	c.Serve(t.Context(), serve)
}
