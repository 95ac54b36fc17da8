package dragonboat

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/workload"
)

// A client is the adapter. It talks to one node.
type client struct {
	url  string
	http *http.Client
}

func dial(n *dist.Node) (workload.RegisterClient, error) {
	return client{"http://" + n.Addr("client"), &http.Client{Transport: new(http.Transport)}}, nil
}

func (c client) Close() error { c.http.CloseIdleConnections(); return nil }

func (c client) Get(ctx context.Context, key string) (value string, err error) {
	err = c.do(ctx, "GET", "/get?key="+key, nil, &value)
	return value, err
}

func (c client) Put(ctx context.Context, key, value string) error {
	return c.do(ctx, "POST", "/write", fmt.Appendf(nil, `{"Key":%q,"Value":%q}`, key, value), new(bool))
}

func (c client) CompareAndSwap(ctx context.Context, key, old, new string) (swapped bool, err error) {
	err = c.do(ctx, "POST", "/write", fmt.Appendf(nil, `{"Key":%q,"Value":%q,"Old":%q}`, key, new, old), &swapped)
	return swapped, err
}

func (c client) State(ctx context.Context) (uint64, string, error) {
	var digest struct {
		Applied uint64
		Hash    string
	}
	err := c.do(ctx, "GET", "/digest", nil, &digest)
	return digest.Applied, digest.Hash, err
}

func (c client) do(ctx context.Context, method, path string, body []byte, answer any) error {
	req, err := http.NewRequestWithContext(ctx, method, c.url+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	switch body, err = io.ReadAll(resp.Body); {
	case err != nil:
		return err
	case resp.StatusCode == http.StatusOK:
		return json.Unmarshal(body, answer)
	case resp.StatusCode == http.StatusServiceUnavailable:
		return fmt.Errorf("%w: %s", history.ErrNotDone, bytes.TrimSpace(body))
	}
	return fmt.Errorf("%s: %s", resp.Status, bytes.TrimSpace(body))
}

// post returns an action that sends one request to its node.
func post(path string) func(context.Context, *dist.Node) error {
	return func(ctx context.Context, n *dist.Node) error {
		return client{"http://" + n.Addr("client"), http.DefaultClient}.do(ctx, "POST", path, nil, new(any))
	}
}

// leader returns a function that finds the leader of the latest term.
func leader(c *dist.Cluster) func(context.Context) (*dist.Node, error) {
	return func(ctx context.Context) (found *dist.Node, _ error) {
		ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		defer cancel()
		all := make([]struct{ Term, NodeID, LeaderID int }, c.Size())
		var wg sync.WaitGroup
		for i, n := range c.Nodes() {
			// A node that does not answer is not targeted as the leader.
			wg.Go(func() {
				client{"http://" + n.Addr("client"), http.DefaultClient}.do(ctx, "GET", "/status", nil, &all[i])
			})
		}
		wg.Wait()
		term := 0
		for i, s := range all {
			if s.LeaderID == s.NodeID && s.Term > term {
				found, term = c.Node(i), s.Term
			}
		}
		return found, nil
	}
}
