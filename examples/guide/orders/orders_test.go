package orders

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"os/exec"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

var bug = flag.Bool("bug", false, "charge without an idempotency key")

func serveAPI(ctx context.Context, fixed bool) error {
	self := dist.Self(ctx)
	db, err := pgxpool.New(ctx, "postgres://postgres@"+self.Group("pg").Addrs("sql")[0])
	if err != nil {
		return err
	}
	cache := redis.NewClient(&redis.Options{Addr: self.Group("redis").Addrs("redis")[0]})
	api := &API{DB: db, Cache: cache, Provider: "http://" + self.Group("pay").Addrs("http")[0], Fixed: fixed}
	ln, err := self.Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(ln, api.Handler())
}

//dist:nodes=1 program=pg
//dist:nodes=1 program=redis
//dist:nodes=1 group=pay ports=http
//dist:nodes=2 group=api ports=http
func TestOrders(t *testing.T) {
	needServers(t)
	c := dist.Require(t)
	migrate(t, c.Group("pg").Addrs("sql")[0])
	c.Group("pay").Serve(t.Context(), servePay)
	dist.Serve(t.Context(), c.Group("api"), serveAPI, !*bug)

	placeOrder := func(ctx context.Context, n *dist.Node, id string) error {
		_, err := send(ctx, "POST", "http://"+n.Addr("http")+"/orders/"+id)
		return err
	}
	chargedOnce := func(ctx context.Context, id string, calls []error) error {
		n, err := send(ctx, "GET", "http://"+c.Group("pay").Addrs("http")[0]+"/charges/"+id)
		if err == nil && n != "1" {
			err = fmt.Errorf("the order was charged %s times", n)
		}
		return err
	}
	explore.Exchanges(t, c.Group("api"), placeOrder, chargedOnce)
}

func needServers(t testing.TB) {
	t.Helper()
	for _, command := range []string{"initdb", "redis-server"} {
		if _, err := exec.LookPath(command); err != nil {
			t.Skipf("%s is not in PATH: apt install postgresql redis-server, and add /usr/lib/postgresql/*/bin", command)
		}
	}
}

func migrate(t testing.TB, addr string) {
	t.Helper()
	db, err := pgx.Connect(t.Context(), "postgres://postgres@"+addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close(context.Background()) })
	if _, err := db.Exec(t.Context(), Schema); err != nil {
		t.Fatal(err)
	}
}

// servePay stands in for the payment provider. It ignores a charge whose idempotency key it has seen.
func servePay(ctx context.Context) error {
	var mu sync.Mutex
	charges, seen := make(map[string]int), make(map[string]bool)
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(ln, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if key := r.FormValue("idempotency_key"); r.Method == "POST" && (key == "" || !seen[key]) {
			seen[key] = true
			charges[r.URL.Path]++
		}
		_, _ = fmt.Fprint(w, charges[r.URL.Path])
	}))
}
