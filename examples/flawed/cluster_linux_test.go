package flawed

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// This file has a server, and the subjects that test clusters of it.

// serve keeps each key in a file. It can also compact, and ask a peer whether that is up.
func serve(ctx context.Context) error {
	self := dist.Self(ctx)
	ln, err := self.Listen("http")
	if err != nil {
		return err
	}
	var mu sync.Mutex
	routes := http.NewServeMux()
	handle := func(pattern string, f func(*http.Request) (string, error)) {
		routes.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			reply, err := f(r)
			if err != nil && has(crash) {
				go dereferenceNil()
				select {}
			} else if err != nil {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			io.WriteString(w, reply)
		})
	}
	handle("GET /keys/{key}", func(r *http.Request) (string, error) {
		mu.Lock()
		defer mu.Unlock()
		return load(self.Dir(), r.PathValue("key"))
	})
	handle("PUT /keys/{key}", func(r *http.Request) (string, error) {
		value, err := io.ReadAll(r.Body)
		if err != nil {
			return "", err
		}
		mu.Lock()
		defer mu.Unlock()
		return "", store(self.Dir(), r.PathValue("key"), value)
	})
	handle("GET /peers/{addr}", func(r *http.Request) (string, error) {
		ctx, cancel := context.WithTimeout(r.Context(), 300*time.Millisecond)
		defer cancel()
		return send(ctx, r.PathValue("addr"), "GET", "/keys/00", "")
	})
	handle("POST /compact", func(*http.Request) (string, error) { return "", nil })
	handle("POST /refuse", func(*http.Request) (string, error) { return "", errors.ErrUnsupported })
	return http.Serve(ln, routes)
}

func dereferenceNil() {
	var p *int
	*p = 1
}

func load(dir, key string) (string, error) {
	value, err := os.ReadFile(filepath.Join(dir, "key-"+key))
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	return string(value), err
}

func store(dir, key string, value []byte) error {
	next := filepath.Join(dir, "next")
	if err := os.WriteFile(next, value, 0o600); err != nil {
		return err
	}
	if err := syncFile(next); err != nil {
		return err
	}
	if err := os.Rename(next, filepath.Join(dir, "key-"+key)); err != nil {
		return err
	}
	return syncFile(dir)
}

func syncFile(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

func send(ctx context.Context, addr, method, path, body string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+addr+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	reply, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return "", errors.New(reply.Status)
	}
	text, err := io.ReadAll(reply.Body)
	return string(text), err
}

// A client is the adapter of a workload. It has a wrong path or sees nothing, if it has that flaw.
type client struct {
	node *dist.Node
	flaw flaw
}

func dialWith(f flaw) func(*dist.Node) (workload.RegisterClient, error) {
	return func(n *dist.Node) (workload.RegisterClient, error) { return client{n, f}, nil }
}

func (c client) path(key string) string {
	if c.flaw == noFixture {
		return "/bucket/" + hex.EncodeToString([]byte(key))
	}
	return "/keys/" + hex.EncodeToString([]byte(key))
}

func (c client) Get(ctx context.Context, key string) (string, error) {
	value, err := send(ctx, c.node.Addr("http"), "GET", c.path(key), "")
	if c.flaw == blind {
		return "", err
	}
	return value, err
}

func (c client) Put(ctx context.Context, key, value string) error {
	_, err := send(ctx, c.node.Addr("http"), "PUT", c.path(key), value)
	return err
}

//dist:nodes=3 ports=http
func TestPartition(t *testing.T) { partition(t) }

//dist:nodes=3 ports=http simulate
func TestSimulatedPartition(t *testing.T) { partition(t) }

func partition(t *testing.T) {
	r := subject(t)
	c := dist.Require(t)
	c.Serve(t.Context(), serve)
	order := r.Perm(3)
	a, b, other := c.Node(order[0]), c.Node(order[1]), c.Node(order[2])
	ask := func(ctx context.Context) error {
		_, err := send(ctx, a.Addr("http"), "GET", "/peers/"+b.Addr("http"), "")
		return err
	}
	if r.IntN(2) == 0 { // which leaves an idle connection
		dist.Eventually(t, time.Minute, func(t testing.TB) {
			if err := ask(t.Context()); err != nil {
				t.Fatal(err)
			}
		})
	}
	switch r.IntN(3) {
	case 0:
		c.Isolate(a)
	case 1:
		c.Link(a, b).Cut()
	case 2:
		c.Partition([]*dist.Node{a, other}, []*dist.Node{b})
	}
	if !has(noTraffic) && ask(t.Context()) == nil {
		t.Error("a node has reached its peer across the partition")
	}
	if r.IntN(2) == 0 {
		c.Heal()
	}
}

// The end of its first connection is still on its way when the node is isolated.
//
//dist:nodes=2 ports=http simulate
func TestPartitionAfterClose(t *testing.T) {
	subject(t)
	c := dist.Require(t)
	c.Serve(t.Context(), serve)
	ask := func() error {
		defer http.DefaultClient.CloseIdleConnections()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		_, err := send(ctx, c.Node(0).Addr("http"), "GET", "/keys/00", "")
		return err
	}
	if err := ask(); err != nil {
		t.Fatal(err)
	}
	c.Client().Link(c.Node(0)).Cut()
	if !has(noTraffic) && ask() == nil {
		t.Error("the client has reached the node across the partition")
	}
}

//dist:nodes=1 ports=http
func TestPowerFailure(t *testing.T) {
	subject(t)
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, serve)
	kv := client{node: c.Node(0)}
	if err := kv.Put(ctx, "k", "v"); err != nil {
		t.Fatal(err)
	}
	c.Node(0).PowerOff(ctx)
	c.Node(0).Restart(ctx)
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if value, err := kv.Get(ctx, "k"); value != "v" {
			t.Fatalf("the write is lost: %v", err)
		}
	})
}

//dist:nodes=1 ports=http
func TestWorkload(t *testing.T) {
	r := subject(t)
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, serve)
	w := workload.Register(t, c, dialWith(flaw(os.Getenv(envFlaw))), workload.Clients(2+r.IntN(3)), workload.Liveness(5*time.Second))
	w.Await(20)(ctx)
	if _, err := send(ctx, c.Node(0).Addr("http"), "POST", "/refuse", ""); err == nil {
		t.Error("the server has not refused the request")
	}
	c.Node(0).Restart(ctx)
	w.Check()
}

//dist:nodes=1 ports=http
func TestSearch(t *testing.T) { search(t) }

//dist:nodes=1 ports=http simulate
func TestSimulatedSearch(t *testing.T) { search(t) }

func search(t *testing.T) {
	kind := oneOf(subject(t), "kill", "pause")
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serve)
		w := workload.Register(t, c, dialWith(none))
		if has(noTraffic) {
			w.Await(20)(t.Context())
			w.Check()
		}
		compact := func(ctx context.Context, n *dist.Node) error {
			path := "/compact"
			if has(noFixture) {
				path = "/bucket/compact"
			}
			send(ctx, n.Addr("http"), "POST", "/refuse", "")
			_, err := send(ctx, n.Addr("http"), "POST", path, "")
			return err
		}
		if has(noFault) {
			w.Await(20)(t.Context())
		} else {
			t.Faults(c, explore.Only(kind), explore.Action("compact", compact))
		}
		if !has(noTraffic) {
			w.Check()
		}
	})
}

//dist:nodes=3 ports=http simulate
func TestSimulatedSearchWithOwnLoad(t *testing.T) { searchWithOwnLoad(t) }

//dist:nodes=3 ports=http
func TestSearchWithOwnLoad(t *testing.T) { searchWithOwnLoad(t) }

func searchWithOwnLoad(t *testing.T) {
	subject(t)
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serve)
		t.Faults(c)
		if has(noTraffic) {
			return
		}
		dist.Eventually(t, time.Minute, func(t testing.TB) {
			if _, err := send(t.Context(), c.Node(0).Addr("http"), "GET", "/keys/00", ""); err != nil {
				t.Fatal(err)
			}
		})
	})
}

//dist:nodes=1 ports=http
func TestNamedFault(t *testing.T) { searchWith(t, explore.Only("power-off", "kill")) }

//dist:nodes=1 ports=http optional
func TestOptionalFault(t *testing.T) { searchWith(t, explore.Only("power-off", "kill")) }

//dist:nodes=1 ports=http
func TestDefaultFaults(t *testing.T) { searchWith(t) }

func searchWith(t *testing.T, opts ...explore.Option) {
	subject(t)
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serve)
		w := workload.Register(t, c, dialWith(none))
		t.Faults(c, opts...)
		w.Check()
	})
}
