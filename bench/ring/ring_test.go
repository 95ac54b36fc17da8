package ring

import (
	"context"
	"io"
	"net/http"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

func serve(ctx context.Context) error {
	l, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(l, http.NotFoundHandler())
}

// request sends 100 requests to an address, in ten seconds.
func request(_ context.Context, addr string) (struct{}, error) {
	for range 100 {
		time.Sleep(100 * time.Millisecond)
		response, err := http.Get("http://" + addr)
		if err != nil {
			return struct{}{}, err
		}
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
	}
	return struct{}{}, nil
}

//dist:nodes=256 ports=http simulate
func TestRing(t *testing.T) {
	size, err := strconv.Atoi(os.Getenv("RING_NODES"))
	if err != nil {
		t.Skip("RING_NODES is not set: go run ./bench -run simulated_nodes")
	}
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t, dist.Nodes(size))
		c.Serve(t.Context(), serve)
		var wg sync.WaitGroup
		for i := range size {
			wg.Go(func() {
				next := c.Node((i + 1) % size)
				if _, err := dist.Call(t.Context(), c.Node(i), request, next.Addr("http")); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
	})
}
