package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// Whichever exchange breaks, the cache never gets a wrong name.
//
//dist:nodes=1 program=api optional
//dist:nodes=1 program=db
//dist:nodes=1 program=cache
func TestEveryExchange(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	db, err := pgxpool.New(t.Context(), "postgres://postgres:secret@"+c.Group("db").Addrs("sql")[0]+"/app")
	require.NoError(t, err)
	defer db.Close()

	// The run's id is the user's name and, read as a number, its key.
	lookUp := func(ctx context.Context, api *dist.Node, name string) error {
		key, _ := strconv.ParseInt(name, 36, 64)
		if _, err := db.Exec(ctx, "INSERT INTO users VALUES ($1, $2) ON CONFLICT DO NOTHING", key, name); err != nil {
			return err
		}
		resp, err := http.Get(fmt.Sprintf("http://%s/users/%d", api.Addr("http"), key))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if body, _ := io.ReadAll(resp.Body); string(body) != name {
			return fmt.Errorf("%s: %q", resp.Status, body)
		}
		return nil
	}
	explore.Exchanges(t, c.Group("api"), lookUp, func(ctx context.Context, name string, _ []error) error {
		return lookUp(ctx, c.Group("api").Node(0), name)
	})
}
