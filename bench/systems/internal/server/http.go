package server

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/distkit/dist"
)

// None is an empty request or reply.
type None struct{}

// NewClient returns a client with its own connections. A timeout of zero means no limit.
func NewClient(timeout time.Duration) *http.Client {
	return &http.Client{Timeout: timeout, Transport: &http.Transport{MaxIdleConnsPerHost: 16, IdleConnTimeout: 90 * time.Second}}
}

// Call posts in as JSON, once.
func Call[Out any](ctx context.Context, c *http.Client, addr, path string, in any) (out Out, err error) {
	body, err := json.Marshal(in)
	if err != nil {
		return out, err
	}
	req, err := http.NewRequestWithContext(ctx, "POST", "http://"+addr+path, bytes.NewReader(body))
	if err != nil {
		return out, err
	}
	resp, err := c.Do(req)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	if body, err = io.ReadAll(resp.Body); err != nil {
		return out, err
	}
	if resp.StatusCode != http.StatusOK {
		return out, fmt.Errorf("%s: %s", path, bytes.TrimSpace(body))
	}
	err = json.Unmarshal(body, &out)
	return out, err
}

// Handle makes f answer each [Call] to path.
func Handle[In, Out any](mux *http.ServeMux, path string, f func(context.Context, In) (Out, error)) {
	mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		var in In
		if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		} else if out, err := f(r.Context(), in); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else {
			_ = json.NewEncoder(w).Encode(out)
		}
	})
}

// Listen serves h on the port "http" of the node that ctx belongs to.
func Listen(ctx context.Context, h http.Handler) error {
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(ln, h)
}
