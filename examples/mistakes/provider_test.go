package mistakes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/distkit/dist"
)

// servePay is the payment provider. It makes a charge for each POST, but only one for each
// Idempotency-Key, and declines none.
func servePay(ctx context.Context) error {
	var mu sync.Mutex
	charges, seen := map[string]int{}, map[string]bool{}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /charges/{id}", func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if key := r.Header.Get("Idempotency-Key"); key == "" || !seen[key] {
			seen[key] = true
			charges[r.PathValue("id")]++
		}
	})
	mux.HandleFunc("GET /charges/{id}", func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprint(w, charges[r.PathValue("id")])
	})
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(ln, mux)
}

func (s *service) charge(ctx context.Context, id, key string) error {
	_, err := send(ctx, http.MethodPost, s.payURL+id, key)
	return err
}

func (s *service) charges(ctx context.Context, id string) (int, error) {
	body, err := send(ctx, http.MethodGet, s.payURL+id, "")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(body)
}

var errDeclined = errors.New("card declined")

// send returns the body of a successful response. An empty idempotency key is not sent. With a
// key, net/http repeats the request by itself if a reused connection breaks.
func send(ctx context.Context, method, url, key string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return "", err
	}
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	switch resp.StatusCode {
	case http.StatusOK:
		return string(body), err
	case http.StatusPaymentRequired:
		return "", errDeclined
	}
	return "", fmt.Errorf("%s: %s", resp.Status, strings.TrimSpace(string(body)))
}
