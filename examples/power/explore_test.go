package power

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// TestExplore checks that a server on each embedded store stays linearizable through crashes and power failures.
//
//dist:nodes=1 ports=http
func TestExplore(t *testing.T) {
	for _, kind := range []string{"bolt", "pebble", "badger"} {
		t.Run(kind, func(t *testing.T) {
			explore.Run(t, func(t *explore.T) {
				c := dist.Require(t)
				dist.Serve(t.Context(), c, serve, kind)
				copies := explore.Choose(t, 1, 100, 3000) // large values cause flushes and compactions
				w := workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) {
					return client{&http.Client{Transport: new(http.Transport)}, n.Addr("http"), copies}, nil
				})
				t.Faults(c)
				w.Check()
			})
		})
	}
}

// serve serves a store over HTTP.
func serve(ctx context.Context, kind string) error {
	_, err := open(ctx, kind)
	// Each empty file that a crash has left fails one call: https://github.com/dgraph-io/badger/issues/2207.
	for tries := 0; tries < 10 && err != nil && strings.Contains(err.Error(), "Create a new file"); tries++ {
		_, err = open(ctx, kind)
	}
	if err != nil {
		return err
	}
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if value, err := answer(r); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		} else {
			w.Write(value)
		}
	})}
	context.AfterFunc(ctx, func() { server.Close() })
	return server.Serve(ln)
}

// committing keeps reads from overlapping writes, which may overlap each other: Pebble shows a write before it has synced it.
var committing sync.RWMutex

func answer(r *http.Request) ([]byte, error) {
	if r.Method == http.MethodGet {
		committing.Lock()
		defer committing.Unlock()
		return there.get(r.URL.Path)
	}
	value, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	committing.RLock()
	defer committing.RUnlock()
	return nil, there.put(map[string][]byte{r.URL.Path: value})
}

// client is the adapter for workload.Register. It stores several copies of each value, one per line.
type client struct {
	http   *http.Client
	addr   string
	copies int
}

func (c client) expand(value string) string { return strings.Repeat(value+"\n", c.copies) }

func (c client) Put(ctx context.Context, key, value string) error {
	_, err := c.do(ctx, http.MethodPut, key, c.expand(value))
	return err
}

func (c client) Get(ctx context.Context, key string) (string, error) {
	stored, err := c.do(ctx, http.MethodGet, key, "")
	value, _, _ := strings.Cut(stored, "\n")
	if stored != "" && stored != c.expand(value) {
		value = "a damaged " + value // which nobody has written
	}
	return value, err
}

func (c client) Close() error {
	c.http.CloseIdleConnections()
	return nil
}

func (c client) do(ctx context.Context, method, key, body string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+c.addr+"/"+url.PathEscape(key), strings.NewReader(body))
	if err != nil {
		return "", err
	}
	r, err := c.http.Do(request)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if r.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", r.Status, bytes.TrimSpace(text))
	}
	return string(text), err
}
