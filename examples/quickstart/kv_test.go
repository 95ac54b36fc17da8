package quickstart

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist"
)

//go:generate go tool distgen

// What runs on the nodes: each is a process of its own, with a replica of its
// own in this variable.
var replica atomic.Pointer[Replica]

// serve is an ordinary server: it blocks until it fails, or its node is stopped.
func serve(ctx context.Context) error {
	self := dist.Self(ctx)
	r, err := Open(self.Dir(), self.Index(), self.Addrs("http"))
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

func put(ctx context.Context, e Entry) error { return replica.Load().Put(ctx, e.Key, e.Value) }

func get(ctx context.Context, key string) (string, error) { return replica.Load().Get(ctx, key) }

func local(ctx context.Context, key string) (string, error) { return replica.Load().Local(key), nil }

func catchUp(ctx context.Context) error { return replica.Load().CatchUp(ctx) }

//dist:nodes=3 ports=http
func TestWriteSurvivesCrash(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, serve)
	dist.Do(ctx, c.Node(0), put, Entry{Key: "colour", Value: "green"})

	// The node that took the write is gone. The others know it all the same.
	c.Node(0).Kill()
	for _, n := range c.Nodes()[1:] {
		if got, err := dist.Call(ctx, n, get, "colour"); got != "green" || err != nil {
			t.Errorf("%s: colour = %q, %v; want green", n.Name(), got, err)
		}
	}
	dist.Do(ctx, c.Node(1), put, Entry{Key: "colour", Value: "blue"})
	dist.Do(ctx, c.Node(2), put, Entry{Key: "shape", Value: "round"})

	// It comes back with its address and its data, and learns what it missed.
	c.Node(0).Restart(ctx)
	if got, err := dist.Call(ctx, c.Node(0), local, "colour"); got != "green" || err != nil {
		t.Errorf("after the restart: colour = %q, %v; want green, which it had saved", got, err)
	}
	if got, err := dist.Call(ctx, c.Node(0), get, "shape"); got != "round" || err != nil {
		t.Errorf("after the restart: shape = %q, %v; want round, which the others have", got, err)
	}
	c.Node(0).Do(ctx, catchUp)
	if got, err := dist.Call(ctx, c.Node(0), local, "colour"); got != "blue" || err != nil {
		t.Errorf("after catching up: colour = %q, %v; want blue", got, err)
	}
}

//dist:nodes=3 ports=http
func TestMinorityRefusesWrites(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, serve)

	// A node that hangs holds nobody up: the other two are a majority.
	c.Node(2).Pause()
	dist.Do(ctx, c.Node(0), put, Entry{Key: "colour", Value: "green"})
	c.Node(2).Resume()

	c.Node(1).Kill()
	c.Node(2).Kill()
	err := dist.Do(ctx, c.Node(0).Try(), put, Entry{Key: "colour", Value: "blue"})
	if err == nil || !strings.Contains(err.Error(), "no majority") {
		t.Errorf("put on the only node left: %v; want no majority", err)
	}
}

//dist:nodes=3 ports=http
func BenchmarkPut(b *testing.B) {
	c, ctx := dist.Require(b), b.Context()
	c.Serve(ctx, serve)
	for b.Loop() {
		dist.Do(ctx, c.Node(0), put, Entry{Key: "colour", Value: "green"})
	}
}
