// Package retry is a payment service whose client retries, and so charges twice when a reply is
// lost, unless it sends an idempotency key.
package retry

import (
	"context"
	"fmt"
	"net/http"
	"sync"
)

// A Server makes a charge for each request, but only one for each Idempotency-Key.
type Server struct {
	mu      sync.Mutex
	charges int
	seen    map[string]bool
}

func (s *Server) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if key := r.Header.Get("Idempotency-Key"); key != "" {
		if s.seen[key] {
			return
		}
		if s.seen == nil {
			s.seen = make(map[string]bool)
		}
		s.seen[key] = true
	}
	s.charges++
}

// Charges returns how many charges have been made.
func (s *Server) Charges() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.charges
}

// Pay asks the server at addr for one charge, and tries three times to get an answer. An empty
// key is not sent.
func Pay(ctx context.Context, addr, key string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr, nil)
	if err != nil {
		return err
	}
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	for range 3 {
		var response *http.Response
		if response, err = http.DefaultClient.Do(request); err == nil {
			return response.Body.Close()
		}
	}
	return fmt.Errorf("pay: %w", err)
}
