package faults

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/quickstart"
	"github.com/distkit/dist/nemesis"
)

//go:generate go tool distgen

var replica atomic.Pointer[quickstart.Replica] // the node's own

// serve is an ordinary server: it blocks until it fails, or its node is stopped.
func serve(ctx context.Context) error {
	self := dist.Self(ctx)
	r, err := quickstart.Open(self.Dir(), self.Index(), self.Addrs("http"))
	if err != nil {
		return err
	}
	replica.Store(r)
	ln, err := self.Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(ln, r)
}

func put(ctx context.Context, e quickstart.Entry) error {
	return replica.Load().Put(ctx, e.Key, e.Value)
}

func get(ctx context.Context, key string) (string, error) { return replica.Load().Get(ctx, key) }

func want(t *testing.T, n *dist.Node, value string) {
	t.Helper()
	if got, err := dist.Call(t.Context(), n, get, "colour"); got != value || err != nil {
		t.Errorf("%s: colour = %q, %v; want %s", n.Name(), got, err, value)
	}
}

// awaitHit waits until the latest fault has hit something. put returns as soon as a majority has answered, which may be before
// its request to a node that is cut off has even left. To heal then would test nothing.
func awaitHit(t *testing.T, c *dist.Cluster) {
	t.Helper()
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		faults := c.Faults()
		if latest := faults[len(faults)-1]; latest.Hits == 0 {
			t.Errorf("the %s has hit nothing", latest.Kind)
		}
	})
}

var green, blue = quickstart.Entry{Key: "colour", Value: "green"}, quickstart.Entry{Key: "colour", Value: "blue"}

//dist:nodes=3 ports=http
func TestFailover(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, serve)

	c.Partition(c.Nodes()[:1], c.Nodes()[1:])
	dist.Do(ctx, c.Node(1), put, green)
	awaitHit(t, c)
	c.Heal()

	c.Node(1).Kill()
	c.Node(1).Restart(ctx) // runs serve again
	want(t, c.Node(0), "green")
}

//dist:nodes=3 ports=http
func TestHang(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, serve)
	c.Node(2).Pause()
	dist.Do(ctx, c.Node(0), put, green)
	c.Node(2).Resume()
	want(t, c.Node(2), "green")
}

//dist:nodes=3 ports=http
func TestPartition(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, serve)
	dist.Do(ctx, c.Node(0), put, green)

	c.Partition(c.Nodes()[:1], c.Nodes()[1:])
	alone, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	if err := dist.Do(alone, c.Node(0).Try(), put, blue); err == nil {
		t.Error("a minority took a write")
	}
	dist.Do(ctx, c.Node(1), put, blue)
	awaitHit(t, c)

	c.Heal()
	want(t, c.Node(0), "blue")
}

//dist:nodes=5 ports=http
func TestSchedule(t *testing.T) {
	c := dist.Require(t)
	c.Serve(t.Context(), serve)
	var written []string
	err := nemesis.Run(t, c, nemesis.Options{
		Rounds: 4,
		// Some majority takes a write, whatever is done to a minority.
		During: func(ctx context.Context) error {
			key := fmt.Sprintf("key-%d", len(written))
			written = append(written, key)
			if err := anybody(ctx, c, quickstart.Entry{Key: key, Value: "of " + key}); err != nil {
				return err
			}
			awaitHit(t, c)
			return nil
		},
	},
		nemesis.Kill(nemesis.Minority),
		nemesis.Pause(nemesis.Any),
		nemesis.Isolate(nemesis.Any),
	)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range written {
		if got, err := dist.Call(t.Context(), c.Node(0), get, key); got != "of "+key || err != nil {
			t.Errorf("%s = %q, %v; but it was acknowledged", key, got, err)
		}
	}
}

// anybody puts an entry on one node after the other until one succeeds.
func anybody(ctx context.Context, c *dist.Cluster, e quickstart.Entry) error {
	for i := 0; ; i++ {
		try, cancel := context.WithTimeout(ctx, time.Second)
		err := dist.Do(try, c.Node(i%c.Size()).Try(), put, e)
		cancel()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("nobody takes it: %w", err)
		}
	}
}

// race has all nodes write at the same moment.
func race(ctx context.Context, key string) (string, error) {
	self := dist.Self(ctx)
	if err := self.Barrier(ctx, "ready"); err != nil {
		return "", err
	}
	if err := replica.Load().Put(ctx, key, self.Name()); err != nil {
		return "", err
	}
	if err := self.Barrier(ctx, "written"); err != nil {
		return "", err
	}
	return replica.Load().Get(ctx, key)
}

//dist:nodes=3 ports=http
func TestOneWriterWins(t *testing.T) {
	c := dist.Require(t)
	c.Serve(t.Context(), serve)
	winners, err := dist.CallAll(t.Context(), c, race, "winner")
	if err != nil {
		t.Fatal(err)
	}
	if winners[0] == "" || winners[1] != winners[0] || winners[2] != winners[0] {
		t.Errorf("the winners are %q; want the same everywhere", winners)
	}
}
