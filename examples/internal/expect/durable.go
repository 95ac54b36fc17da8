package expect

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// Durable checks that a server takes a write as soon as it is ready, and has it as soon as it is ready again after a crash.
// Both functions connect to url. read returns how many values there are.
func Durable(t testing.TB, c *dist.Cluster, crash func(*dist.Node, context.Context) error,
	write func(ctx context.Context, url string) error, read func(ctx context.Context, url string) (int, error),
) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	if err := write(ctx, c.URL()); err != nil {
		t.Fatalf("the first write: %v", err)
	}
	if err := crash(c.Node(0), ctx); err != nil {
		t.Fatal(err)
	}
	c.Node(0).Restart(ctx)
	if n, err := read(ctx, c.URL()); n != 1 || err != nil {
		t.Errorf("after the crash: got %d values, %v; want 1", n, err)
	}
}
