//go:build unix

package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/usersocket"
)

// An idleEngine is enough for a cluster whose nodes are never started.
type idleEngine struct {
	engine.Engine
	root string
}

func (e idleEngine) Root() (string, error) { return e.root, nil }
func (idleEngine) Discard(string)          {}

// serve serves a pool in a registry of the test's own. The context bounds the test's waits.
func serve(t *testing.T) (context.Context, *Server) {
	t.Helper()
	home := t.TempDir()
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "TMPDIR"} {
		t.Setenv(name, home)
	}
	s, err := Listen(pool.New(idleEngine{root: t.TempDir()}), Options{})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Serve(t.Context())
	}()
	const waitTimeout = 20 * time.Second
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	t.Cleanup(func() {
		cancel()
		select {
		case <-done:
		case <-time.After(waitTimeout):
			t.Error("the server does not exit")
		}
	})
	return ctx, s
}

func dial(t *testing.T, s *Server) *Client {
	t.Helper()
	r, err := Registry.Read(s.File())
	if err != nil {
		t.Fatal(err)
	}
	c, err := Dial(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// TestOverfull checks that a frame above the limit ends its own connection, and no other.
func TestOverfull(t *testing.T) {
	ctx, s := serve(t)
	bad, good := dial(t, s), dial(t, s)
	if _, err := bad.conn.Call(ctx, methodOffers, make([]byte, maxFrame)); err == nil {
		t.Error("it was answered")
	}
	select {
	case <-bad.Done():
	case <-ctx.Done():
		t.Fatal("the connection stays open")
	}
	if _, err := good.Clusters(ctx); err != nil {
		t.Error(err)
	}
}

// TestBadRequests checks that an invalid request is an error, and ends neither owner nor connection.
func TestBadRequests(t *testing.T) {
	ctx, s := serve(t)
	c := dial(t, s)
	if _, err := c.conn.Call(ctx, "nonsense", nil); err == nil {
		t.Error("nonsense was answered")
	}
	if _, err := c.conn.Call(ctx, methodAcquire, []byte("\xff\xff")); err == nil {
		t.Error("an unreadable request was answered")
	}
	do := func(id uint64, op lease.Op) error { // without the checks of Lease.Do
		t.Helper()
		reply, err := wire.Ask[doReply](ctx, c.conn, methodDo, doRequest{id, op})
		if err != nil {
			t.Fatalf("%s node %d of lease %d: %v", op.Kind, op.Node, id, err)
		}
		return reply.Err.decode()
	}
	if err := do(7, lease.Op{Kind: lease.Look}); !errors.Is(err, lease.ErrOver) {
		t.Errorf("the state of an unknown lease: %v, want ErrOver", err)
	}

	self, err := os.Executable() // it has to exist, and a late node does not run it
	if err != nil {
		t.Fatal(err)
	}
	l, err := c.Acquire(ctx, lease.Request{
		Who: t.Name(), Network: config.Default().Network,
		Groups: []lease.Group{{Program: &config.Program{Name: "kv", Command: []string{self}}, Nodes: 2, Late: 2}},
	})
	if err != nil {
		t.Fatal(err)
	}
	id := l.Backend.(*backend).id
	for _, node := range []int{-1, 2, math.MaxInt} {
		for _, kind := range []lease.Kind{lease.Look, lease.Inject, lease.Probe} {
			if err, want := do(id, lease.Op{Kind: kind, Node: node}), fmt.Sprintf("node %d of a cluster of 2", node); err == nil || err.Error() != want {
				t.Errorf("%s: %v, want %q", kind, err, want)
			}
		}
	}
	if err := do(id, lease.Op{Kind: "nonsense"}); err == nil {
		t.Error("an unknown operation has succeeded")
	}
	if _, err := l.Look(1); err != nil {
		t.Errorf("the lease does not work any more: %v", err)
	}
	if _, err := l.Release(ctx, true, nil); err != nil {
		t.Error(err)
	}
}

// FuzzRequest has a client that knows the secret send anything, except what would start a program.
// It gets an error or a readable reply.
func FuzzRequest(f *testing.F) {
	owner := pool.New(idleEngine{root: f.TempDir()})
	f.Cleanup(func() { owner.Close(context.Background()) })
	methods := []string{methodWithdraw, methodDo, methodOffers, methodDown, methodWaiting, "nonsense"}
	add := func(method int, v any) {
		b, err := wire.Marshal(v)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(uint(method), b)
	}
	for i := range methods {
		for _, kind := range []lease.Kind{lease.Look, lease.Inject, lease.Probe, lease.GiveBack} {
			add(i, doRequest{7, lease.Op{Kind: kind, Node: -1}})
		}
		add(i, downRequest{Clusters: []string{"kv-1"}, Force: true})
		add(i, uint64(7))
		f.Add(uint(i), []byte{0x9b, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff})
	}
	f.Fuzz(func(t *testing.T, method uint, body []byte) {
		p, name := newPeer(owner), methods[method%uint(len(methods))]
		b, err := p.handle(t.Context(), name, body)
		if (err == nil) != (b != nil) {
			t.Errorf("%s(%x) = %x, %v", name, body, b, err)
		}
		if n := p.requests.Load(); n != 0 || len(p.leases) > 0 {
			t.Errorf("%s(%x): %d requests in progress, %d leases", name, body, n, len(p.leases))
		}
		if err != nil {
			return
		}
		switch name {
		case methodOffers:
			_, err = wire.Unmarshal[[]pool.Offer](b)
		case methodDo:
			_, err = wire.Unmarshal[doReply](b)
		case methodDown:
			_, err = wire.Unmarshal[[]lease.Ended](b)
		}
		if err != nil {
			t.Errorf("%s(%x) = %x: %v", name, body, b, err)
		}
	})
}

func FuzzRecord(f *testing.F) {
	b, _ := json.Marshal(Record{
		Module: "v1.2.3", Kind: "dist up", Open: true,
		Entry: usersocket.Entry{Version: Registry.Format, PID: 7, Started: time.Now().UTC(), Socket: "/tmp/x.sock", Secret: usersocket.Random()},
	})
	f.Add(b)
	f.Add(b[:50])
	f.Add([]byte(`{"version":1}`))
	f.Add([]byte(`{"version":1e9}`))
	f.Add([]byte(`{"version":1,"Version":2,"pid":-1,"started":"never"}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := Registry.Parse(b)
		if err != nil {
			return
		}
		if r.PID < 1 || len(r.Secret) < usersocket.MinSecret || !filepath.IsAbs(r.Socket) || len(r.Socket) > usersocket.MaxPath || strings.ContainsAny(r.Kind+r.Socket, "\n\x00\x1b") {
			t.Errorf("parseRecord(%q) = %+v", b, r)
		}
	})
}
