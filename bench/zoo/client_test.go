package zoo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/workload"
)

// A client is the adapter of both workloads. It talks to one node.
type client struct {
	url  string
	http http.Client
}

func dial(n *dist.Node) *client {
	return &client{"http://" + n.Addr("client"), http.Client{Transport: new(http.Transport)}}
}

func (c *client) Close() error {
	c.http.CloseIdleConnections()
	return nil
}

func (c *client) Get(ctx context.Context, key string) (string, error) {
	_, value, err := c.do(ctx, "GET", "/kv/"+key, nil, http.StatusNotFound)
	return string(value), err
}

func (c *client) Put(ctx context.Context, key, value string) error {
	_, _, err := c.do(ctx, "PUT", "/kv/"+key, []byte(value))
	return err
}

func (c *client) CompareAndSwap(ctx context.Context, key, old, new string) (bool, error) {
	code, _, err := c.do(ctx, "POST", "/cas/"+key, fmt.Appendf(nil, `{"old":%q,"new":%q}`, old, new), http.StatusConflict)
	return code == http.StatusOK, err
}

func (c *client) Transact(ctx context.Context, ops []workload.Op) error {
	type step struct {
		Op    string `json:"op"`
		Key   string `json:"key"`
		Value int    `json:"value,omitempty"`
		List  []int  `json:"list,omitempty"`
	}
	var steps, done []step
	for _, op := range ops {
		s := step{Op: "append", Key: op.Key, Value: op.Value}
		if op.Read {
			s.Op = "read"
		}
		steps = append(steps, s)
	}
	body, _ := json.Marshal(steps)
	_, body, err := c.do(ctx, "POST", "/txn", body)
	if err == nil {
		err = json.Unmarshal(body, &done)
	}
	for i, s := range done {
		ops[i].List = s.List
	}
	return err
}

type status struct {
	Role    string
	Term    int
	Applied uint64
	Hash    string
}

func (c *client) status(ctx context.Context) (s status, err error) {
	_, body, err := c.do(ctx, "GET", "/status", nil)
	if err == nil {
		err = json.Unmarshal(body, &s)
	}
	return s, err
}

func (c *client) State(ctx context.Context) (uint64, string, error) {
	s, err := c.status(ctx)
	return s.Applied, s.Hash, err
}

// do makes a request. Status codes other than 200 and alsoGood are errors.
func (c *client) do(ctx context.Context, method, path string, body []byte, alsoGood ...int) (int, []byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.url+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	resp, err := c.http.Do(req)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return 0, nil, fmt.Errorf("%w: %w", history.ErrNotDone, err)
	} else if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	switch code := resp.StatusCode; {
	case err != nil:
		return 0, nil, err
	case code == http.StatusOK || slices.Contains(alsoGood, code):
		return code, answer, nil
	case code == http.StatusServiceUnavailable || code == http.StatusBadRequest:
		return 0, nil, fmt.Errorf("%w: %s", history.ErrNotDone, answer)
	}
	return 0, nil, fmt.Errorf("%s: %s", resp.Status, answer)
}

// leader returns a function that finds the leader of the latest term. A deposed leader may still think that it
// leads, and a paused leader does not answer.
func leader(c *dist.Cluster) func(context.Context) (*dist.Node, error) {
	return func(ctx context.Context) (found *dist.Node, _ error) {
		ctx, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
		defer cancel()
		all := make([]status, c.Size())
		var wg sync.WaitGroup
		for i, n := range c.Nodes() {
			wg.Go(func() { all[i], _ = (&client{url: "http://" + n.Addr("client")}).status(ctx) })
		}
		wg.Wait()
		term := 0
		for i, s := range all {
			if s.Role == "leader" && s.Term > term {
				found, term = c.Node(i), s.Term
			}
		}
		return found, nil
	}
}
