package seats

import (
	"context"
	"errors"
	"flag"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/explore"
)

//dist:nodes=1 program=postgres
//dist:nodes=2 group=api
func TestLastSeat(t *testing.T) {
	api := startService(t, dist.Require(t))
	soldOnce := func(ctx context.Context, id string, calls []error) error {
		if calls[0] == nil && calls[1] == nil {
			return errors.New("the last seat was sold twice")
		}
		return nil
	}
	explore.Interleavings(t, api, book, book, soldOnce, explore.Before(addShowWithOneSeat))
}

func TestGuide(t *testing.T) {
	expect.AsInGuide(t, "../../../docs/services.md", "explore: the two requests", "TestLastSeat", "1 order")
}

var bug = flag.Bool("bug", false, "read the free seats without a lock")

func startService(t *testing.T, c *dist.Cluster) *dist.Cluster {
	api := c.Group("api")
	dist.Do(t.Context(), api, connect, *bug)
	dist.Do(t.Context(), api.Node(0), migrate, Schema)
	return api
}

func book(ctx context.Context, n *dist.Node, id string) error {
	return dist.Do(ctx, n, serveBooking, id)
}

func addShowWithOneSeat(ctx context.Context, n *dist.Node, id string) error {
	return dist.Do(ctx, n, addShow, id)
}

// The rest runs on the nodes.

var (
	db   *pgxpool.Pool
	take = takeSeatFixed
)

func connect(ctx context.Context, buggy bool) (err error) {
	if buggy {
		take = takeSeat
	}
	db, err = pgxpool.New(ctx, dist.Self(ctx).Group("postgres").URL())
	return err
}

func migrate(ctx context.Context, schema string) error {
	_, err := db.Exec(ctx, schema)
	return err
}

func addShow(ctx context.Context, id string) error {
	_, err := db.Exec(ctx, `INSERT INTO shows VALUES ($1, 1)`, id)
	return err
}

func serveBooking(ctx context.Context, show string) error {
	return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error { return take(ctx, tx, show) })
}
