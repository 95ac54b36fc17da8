package sweep

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"testing"

	"github.com/distkit/dist/explore"
)

// TestClaim fails: both requests can see that a key is free before either of them takes it.
func TestClaim(t *testing.T) {
	var taken sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			taken.Store(r.URL.Path, true)
		} else if _, ok := taken.Load(r.URL.Path); !ok {
			http.NotFound(w, r)
		}
	}))
	defer server.Close()
	open := func(_ context.Context, via func(string) string) (string, error) { return via(server.URL), nil }
	explore.InProcess(t, open).Interleavings(t, claim, claim, func(_ context.Context, _, _ string, calls []error) error {
		if errors.Join(calls...) == nil {
			return errors.New("the key was claimed twice")
		}
		return nil
	})
}

func claim(_ context.Context, server, id string) error {
	key, err := strconv.ParseInt(id, 36, 64) // as the manual advises for integer keys
	if err != nil {
		return err
	}
	url := fmt.Sprint(server, "/", key)
	r, err := http.Head(url)
	if err != nil || r.StatusCode != http.StatusNotFound {
		return errors.Join(errors.New("not free"), err)
	}
	if r, err = http.Post(url, "", nil); err != nil {
		return err
	}
	return r.Body.Close()
}
