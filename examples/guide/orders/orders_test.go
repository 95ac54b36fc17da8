package orders

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"path"
	"slices"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/stub"
)

var bug = flag.Bool("bug", false, "charge without an idempotency key")

func serveAPI(ctx context.Context, fixed bool) error {
	self := dist.Self(ctx)
	db, err := pgxpool.New(ctx, self.Group("postgres").URL())
	if err != nil {
		return err
	}
	cache, err := redis.ParseURL(self.Group("redis").URL())
	if err != nil {
		return err
	}
	api := &API{DB: db, Cache: redis.NewClient(cache), Provider: self.Group("pay").URL(), Fixed: fixed}
	ln, err := self.Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(ln, api.Handler())
}

//dist:nodes=1 program=postgres
//dist:nodes=1 program=redis
//dist:nodes=1 group=pay ports=http
//dist:nodes=2 group=api ports=http
func TestOrders(t *testing.T) {
	c, pay := dist.Require(t), new(provider)
	migrate(t, c.Group("postgres").URL())
	stub.Serve(t, c.Group("pay"), pay)
	dist.Serve(t.Context(), c.Group("api"), serveAPI, !*bug)

	placeOrder := func(ctx context.Context, n *dist.Node, id string) error {
		_, err := send(ctx, "POST", n.URL()+"/orders/"+id)
		return err
	}
	chargedOnce := func(ctx context.Context, id string, calls []error) error {
		if n := pay.charges(id); n != 1 {
			return fmt.Errorf("the order was charged %d times", n)
		}
		return nil
	}
	explore.Exchanges(t, c.Group("api"), placeOrder, chargedOnce)
}

func migrate(t testing.TB, url string) {
	t.Helper()
	db, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close(context.Background()) })
	if _, err := db.Exec(t.Context(), Schema); err != nil {
		t.Fatal(err)
	}
}

// A provider stands in for the payment provider. It ignores a charge whose idempotency key it has seen.
type provider struct {
	mu   sync.Mutex
	keys map[string][]string // of the charges, by order
}

func (p *provider) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.keys == nil {
		p.keys = make(map[string][]string)
	}
	if id, key := path.Base(r.URL.Path), r.FormValue("idempotency_key"); key == "" || !slices.Contains(p.keys[id], key) {
		p.keys[id] = append(p.keys[id], key)
	}
}

func (p *provider) charges(id string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.keys[id])
}
