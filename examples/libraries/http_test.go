package libraries

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/distkit/dist"
)

// This file offers a store by HTTP: GET /KEY and PUT /KEY/VALUE.

func storeHandler(s store) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{key}", func(w http.ResponseWriter, r *http.Request) {
		value, err := s.Get(r.Context(), r.PathValue("key"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, value)
	})
	mux.HandleFunc("PUT /{key}/{value}", func(w http.ResponseWriter, r *http.Request) {
		if err := s.Put(r.Context(), r.PathValue("key"), r.PathValue("value")); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	return mux
}

func serveHTTP(ctx context.Context, h http.Handler) error {
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(ln, h)
}

type httpClient struct {
	client *http.Client
	url    string
}

func dialHTTP(n *dist.Node) (store, error) { return httpClient{http.DefaultClient, n.URL()}, nil }

func (c httpClient) Get(ctx context.Context, key string) (string, error) {
	return c.do(ctx, http.MethodGet, key)
}

func (c httpClient) Put(ctx context.Context, key, value string) error {
	_, err := c.do(ctx, http.MethodPut, key+"/"+value)
	return err
}

func (c httpClient) do(ctx context.Context, method, path string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, method, c.url+"/"+path, nil)
	if err != nil {
		return "", err
	}
	response, err := c.client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", response.Status, body)
	}
	return string(body), err
}
