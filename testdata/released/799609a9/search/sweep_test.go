package search

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// A seat is what the database knows of one id.
type seat struct {
	holders int
	calls   []string // in the order of their arrival
}

var (
	seatsMu sync.Mutex
	seats   = make(map[string]seat)
)

func serveSeats(ctx context.Context) error {
	mux := http.NewServeMux()
	mux.HandleFunc("/{verb}/{id}", func(w http.ResponseWriter, r *http.Request) {
		who, _ := io.ReadAll(r.Body)
		verb, id := r.PathValue("verb"), r.PathValue("id")
		seatsMu.Lock()
		defer seatsMu.Unlock()
		s := seats[id]
		s.calls = append(s.calls, fmt.Sprintf("%s %ss", who, verb))
		if s.holders > 0 && (verb == "look" || fixed()) {
			w.WriteHeader(http.StatusConflict)
		} else if verb == "book" {
			s.holders++
		}
		seats[id] = s
	})
	listener, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(listener, mux)
}

// soldOnce names the order in which the database has seen the calls. So each order is a distinct
// failure, and the failure of a replay shows which order has run.
func soldOnce(_ context.Context, id string) error {
	seatsMu.Lock()
	defer seatsMu.Unlock()
	if s := seats[id]; s.holders > 1 {
		return errors.New("the seat is sold twice: " + strings.Join(s.calls, ", "))
	}
	return nil
}

type booking struct{ Who, ID string }

// book books a seat if it looks free.
func book(ctx context.Context, b booking) error {
	db := dist.Self(ctx).Group("db").Addrs("http")[0]
	for _, verb := range []string{"look", "book"} {
		resp, err := http.Post("http://"+db+"/"+verb+"/"+b.ID, "text/plain", strings.NewReader(b.Who))
		if err != nil {
			return err
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return errors.New("the seat is taken")
		}
	}
	return nil
}

func bookAs(who string) func(context.Context, *dist.Node, string) error {
	return func(ctx context.Context, n *dist.Node, id string) error {
		return dist.Do(ctx, n, book, booking{who, id})
	}
}

//dist:nodes=1 group=db ports=http
//dist:nodes=2 group=api
func TestOrders(t *testing.T) {
	c := dist.Require(t)
	db := c.Group("db")
	db.Serve(t.Context(), serveSeats)
	explore.Interleavings(t, c.Group("api"), bookAs("Ann"), bookAs("Bob"), func(ctx context.Context, id string, _ []error) error {
		return dist.Do(ctx, db.Node(0).Try(), soldOnce, id)
	})
}
