// Package calls is the example of docs/writing-tests.md.
package calls

import (
	"context"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist"
)

//go:generate go tool distgen

var requests atomic.Int64 // each node has its own

func serve(ctx context.Context) error {
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(ln, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
}

func visit(_ context.Context, addr string) error {
	resp, err := http.Get("http://" + addr)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

func count(context.Context, struct{}) (int64, error) { return requests.Load(), nil }

//dist:nodes=3 ports=http
func TestVisits(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, serve)
	dist.Do(ctx, c, visit, c.Node(0).Addr("http")) // each node visits the first
	if got, err := dist.CallAll(ctx, c, count, struct{}{}); !slices.Equal(got, []int64{3, 0, 0}) {
		t.Errorf("requests: %v, %v", got, err)
	}
}
