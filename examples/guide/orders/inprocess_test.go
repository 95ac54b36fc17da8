package orders

import (
	"context"
	"fmt"
	"net/http/httptest"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// The directives only supply the servers. A test that has its own needs none.
//
//dist:nodes=1 program=postgres
//dist:nodes=1 program=redis
func TestCharge(t *testing.T) {
	t.Parallel()
	dbURL, redisURL := testServers(t)
	pay := new(provider)
	payServer := httptest.NewServer(pay)
	defer payServer.Close()

	api := explore.InProcess(t, func(ctx context.Context, via func(string) string) (*API, error) {
		cache, err := redis.ParseURL(via(redisURL))
		if err != nil {
			return nil, err
		}
		db, err := pgxpool.New(ctx, via(dbURL))
		return &API{DB: db, Cache: redis.NewClient(cache), Provider: via(payServer.URL), Fixed: !*bug}, err
	})
	place := func(ctx context.Context, a *API, id string) error { return a.place(ctx, id) }
	chargedOnce := func(ctx context.Context, a *API, id string, calls []error) error {
		if n := pay.charges(id); n != 1 {
			return fmt.Errorf("the order was charged %d times", n)
		}
		return nil
	}
	api.Exchanges(t, place, chargedOnce)
}

func testServers(t *testing.T) (dbURL, redisURL string) {
	t.Helper()
	c := dist.Require(t)
	migrate(t, c.Group("postgres").URL())
	return c.Group("postgres").URL(), c.Group("redis").URL()
}
