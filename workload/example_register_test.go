package workload_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/workload"
)

// httpStore is the adapter for a key-value store with an HTTP API. It talks to one node.
type httpStore struct{ addr string }

func (s httpStore) Get(ctx context.Context, key string) (string, error) {
	return s.do(ctx, http.MethodGet, key, "")
}

func (s httpStore) Put(ctx context.Context, key, value string) error {
	_, err := s.do(ctx, http.MethodPut, key, value)
	return err // after an error, the checker assumes that the write may have happened
}

func (s httpStore) do(ctx context.Context, method, key, value string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+s.addr+"/"+key, strings.NewReader(value))
	if err != nil {
		return "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if method == http.MethodGet && resp.StatusCode == http.StatusNotFound {
		return "", nil // a missing key is not an error
	}
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s %s: %s", method, key, resp.Status)
	}
	body, err := io.ReadAll(resp.Body)
	return string(body), err
}

// Check that a key-value store stays linearizable under partitions and crashes.
func ExampleRegister() {
	var (
		t *testing.T
		c *dist.Cluster // dist.Require(t), in a test with //dist:nodes=3 program=kv
	)
	w := workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) {
		return httpStore{n.Addr("http")}, nil
	})
	// Each fault lasts until 100 more operations have completed.
	options := nemesis.Options{Rounds: 10, During: w.Await(100)}
	if err := nemesis.Run(t, c, options, nemesis.Halves(), nemesis.Kill(nemesis.Minority)); err != nil {
		t.Fatal(err)
	}
	w.Check()
}
