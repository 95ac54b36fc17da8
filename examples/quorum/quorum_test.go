package quorum

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/distkit/dist"
)

//go:generate go tool distgen

//dist:nodes=3 ports=http
func TestQuorum(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, serve)
	c.Isolate(c.Node(0))
	c.Node(1).Do(ctx, quorum) // an error fails the test

	brief, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	if c.Node(0).Try().Do(brief, quorum) == nil {
		t.Error("an isolated node has a quorum")
	}
}

// serve runs on each node, like the main function of a server.
func serve(ctx context.Context) error {
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(ln, http.NotFoundHandler())
}

// quorum runs on a node. It returns once two of the three nodes have answered.
func quorum(ctx context.Context) error {
	answers := make(chan bool, 3)
	for _, addr := range dist.Self(ctx).Addrs("http") {
		go func() {
			if _, err := http.Head("http://" + addr); err == nil {
				answers <- true
			}
		}()
	}
	for range 2 {
		select {
		case <-answers:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
