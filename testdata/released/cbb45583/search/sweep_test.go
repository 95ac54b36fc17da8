package search

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/explore"
)

// A seat is what the database knows of one id.
type seat struct {
	holders int
	calls   []string // in the order of their arrival
}

// A database is the server that the test already has.
type database struct {
	mu    sync.Mutex
	seats map[string]seat
}

func (db *database) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	who, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	verb, id, _ := strings.Cut(r.URL.Path[1:], "/")
	if !db.apply(string(who), verb, id) {
		w.WriteHeader(http.StatusConflict)
	}
}

// apply reports false if a call finds the seat taken.
func (db *database) apply(who, verb, id string) bool {
	db.mu.Lock()
	defer db.mu.Unlock()
	s := db.seats[id]
	s.calls = append(s.calls, fmt.Sprintf("%s %ss", who, verb))
	isTaken := s.holders > 0 && (verb == "look" || verb == "book" && fixed())
	if verb == "book" && !isTaken {
		s.holders++
	}
	db.seats[id] = s
	return !isTaken
}

// soldOnce names the calls that the database has seen. So the failure of a replay shows what has run.
func (db *database) soldOnce(id string) error {
	db.mu.Lock()
	defer db.mu.Unlock()
	if s := db.seats[id]; s.holders > 1 {
		return errors.New("the seat is sold twice: " + strings.Join(s.calls, ", "))
	}
	return nil
}

func checkOf[C any](db *database) func(context.Context, C, string, []error) error {
	return func(_ context.Context, _ C, id string, _ []error) error { return db.soldOnce(id) }
}

// A client is one copy of the code under test.
type client struct {
	http.Client
	url string
}

func (c *client) Close() { c.CloseIdleConnections() }

// calls returns a request that makes some calls in turn, and gives up at a conflict.
func calls(who string, verbs ...string) func(context.Context, *client, string) error {
	return func(ctx context.Context, c *client, id string) error {
		for _, verb := range verbs {
			req, err := http.NewRequestWithContext(ctx, "POST", c.url+"/"+verb+"/"+id, strings.NewReader(who))
			if err != nil {
				return err
			}
			resp, err := c.Do(req)
			if err != nil {
				return err
			}
			resp.Body.Close()
			if resp.StatusCode == http.StatusConflict {
				return nil
			}
			if resp.StatusCode != http.StatusOK {
				return errors.New(resp.Status)
			}
		}
		return nil
	}
}

func newService(t *testing.T) (explore.Service[*client], *database) {
	db := &database{seats: make(map[string]seat)}
	server := httptest.NewServer(db)
	t.Cleanup(server.Close)
	return explore.InProcess(t, func(_ context.Context, via func(string) string) (*client, error) {
		return &client{Client: http.Client{Transport: new(http.Transport)}, url: via(server.URL)}, nil
	}), db
}

func TestOrders(t *testing.T) {
	service, db := newService(t)
	service.Interleavings(t, calls("Ann", "look", "book"), calls("Bob", "look", "book"), checkOf[*client](db))
}

// The retry of a request books again.
func TestExchanges(t *testing.T) {
	service, db := newService(t)
	service.Exchanges(t, calls("Ann", "book", "mail"), checkOf[*client](db))
}

// A sweep prints a command only for the first way that causes a failure, so this way needs its own.
func TestKilledCopy(t *testing.T) {
	service, db := newService(t)
	service.Exchanges(t, calls("Ann", "book", "mail"), checkOf[*client](db), explore.Only("kill"))
}
