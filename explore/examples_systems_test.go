package explore_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/workload"
)

// This file has the systems that the examples test. All of them are correct.

// An Example has no parameters, so the test that runs it passes these instead. Such tests cannot be parallel.
var (
	exampleT       *testing.T
	exampleCluster *dist.Cluster
)

// httpDo returns the body of a response, or an error unless its status is 200.
func httpDo(ctx context.Context, method, url, body string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", resp.Status, data)
	}
	return string(data), err
}

func httpPost(ctx context.Context, url string) error {
	_, err := httpDo(ctx, http.MethodPost, url, "")
	return err
}

// routes maps the patterns of an http.ServeMux to functions that return the body of the response.
type routes map[string]func(*http.Request) (string, error)

func (all routes) serve(ctx context.Context) error {
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	for pattern, handle := range all {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			body, err := handle(r)
			if err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
			io.WriteString(w, body)
		})
	}
	return http.Serve(ln, mux)
}

// saveFile replaces a file atomically and durably.
func saveFile(dir, name, data string) error {
	temp := filepath.Join(dir, name+".new")
	if err := os.WriteFile(temp, []byte(data), 0o600); err != nil {
		return err
	}
	if err := syncPath(temp); err != nil {
		return err
	}
	if err := os.Rename(temp, filepath.Join(dir, name)); err != nil {
		return err
	}
	return syncPath(dir)
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

// serveKV is a store with a file for each key. While it is drained, it refuses writes.
func serveKV(ctx context.Context) error {
	dir := dist.Self(ctx).Dir()
	// After a kill, a read could otherwise return a value that a power failure takes back.
	if err := syncPath(dir); err != nil {
		return err
	}
	var mu sync.Mutex
	var drained atomic.Bool
	return routes{
		"POST /drain":  func(*http.Request) (string, error) { drained.Store(true); return "", nil },
		"POST /resume": func(*http.Request) (string, error) { drained.Store(false); return "", nil },
		"GET /{key}": func(r *http.Request) (string, error) {
			mu.Lock()
			defer mu.Unlock()
			data, err := os.ReadFile(filepath.Join(dir, r.PathValue("key")))
			if errors.Is(err, os.ErrNotExist) {
				return "", nil
			}
			return string(data), err
		},
		"PUT /{key}": func(r *http.Request) (string, error) {
			if drained.Load() {
				return "", errors.New("drained")
			}
			data, err := io.ReadAll(r.Body)
			if err != nil {
				return "", err
			}
			mu.Lock()
			defer mu.Unlock()
			return "", saveFile(dir, r.PathValue("key"), string(data))
		},
	}.serve(ctx)
}

// A kvClient is the adapter of serveKV.
type kvClient struct{ url string }

func dialKV(n *dist.Node) (workload.RegisterClient, error) { return kvClient{n.URL()}, nil }

func (c kvClient) Get(ctx context.Context, key string) (string, error) {
	return httpDo(ctx, http.MethodGet, c.url+"/"+key, "")
}

func (c kvClient) Put(ctx context.Context, key, value string) error {
	_, err := httpDo(ctx, http.MethodPut, c.url+"/"+key, value)
	return err
}

// A fakeProvider charges an order once for each idempotency key.
type fakeProvider struct{ orders sync.Map } // by key

func (p *fakeProvider) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	p.orders.Store(r.FormValue("key"), r.FormValue("order"))
}

func (p *fakeProvider) charges(id string) (n int) {
	for _, order := range p.orders.Range {
		if order == id {
			n++
		}
	}
	return n
}

// serveCheckout uses the id of an order as the idempotency key, so that a retry is not charged.
func serveCheckout(ctx context.Context) error {
	provider := dist.Self(ctx).Group("pay").URL()
	return routes{"POST /orders/{id}": func(r *http.Request) (string, error) {
		id := r.PathValue("id")
		return "", httpPost(r.Context(), provider+"/charges?order="+id+"&key="+id)
	}}.serve(ctx)
}

// serveSeats is a database with a unique index: only the first insert of a seat succeeds.
func serveSeats(ctx context.Context) error {
	var taken sync.Map
	return routes{
		"GET /{seat}": func(r *http.Request) (string, error) {
			if _, ok := taken.Load(r.PathValue("seat")); ok {
				return "taken", nil
			}
			return "free", nil
		},
		"POST /{seat}": func(r *http.Request) (string, error) {
			if _, ok := taken.LoadOrStore(r.PathValue("seat"), true); ok {
				return "", errors.New("duplicate key")
			}
			return "", nil
		},
	}.serve(ctx)
}

// serveBookings reads before it writes, which is safe only because of that index.
func serveBookings(ctx context.Context) error {
	db := dist.Self(ctx).Group("db").URL()
	return routes{"POST /bookings/{seat}": func(r *http.Request) (string, error) {
		seat := db + "/" + r.PathValue("seat")
		if state, err := httpDo(r.Context(), http.MethodGet, seat, ""); state != "free" {
			return "", cmp.Or(err, errors.New("the seat is taken"))
		}
		return "", httpPost(r.Context(), seat)
	}}.serve(ctx)
}
