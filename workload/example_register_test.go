package workload_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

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

// Check that a key-value store stays linearizable when it is paused or killed.
//
// This is the body of a test with:
//
//	//dist:nodes=1 ports=http
func ExampleRegister() {
	t, c := exampleT, exampleCluster // in your test: c := dist.Require(t)

	c.Serve(t.Context(), serveFiles) // your server
	w := workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) {
		return httpStore{n.Addr("http")}, nil
	})
	// After each fault, wait for 100 more successful operations.
	options := nemesis.Options{Rounds: 2, After: w.Await(100)}
	if err := nemesis.Run(t, c, options, nemesis.Pause(nemesis.Any), nemesis.Kill(nemesis.Any)); err != nil {
		t.Fatal(err)
	}
	w.Check()
}
