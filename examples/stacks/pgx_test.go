package stacks

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/distkit/dist"
)

// serveBatches writes by COPY, by a batch in a transaction, and by one outside. Its mistake is to check each result of the last,
// but not its Close, which has the error of the commit.
func serveBatches(ctx context.Context, buggy bool) error {
	db := must(pgxpool.New(ctx, dist.Self(ctx).Group("postgres").URL()))
	batchOf := func(id string, from int) *pgx.Batch {
		b := new(pgx.Batch)
		b.Queue("INSERT INTO items VALUES ($1, $2)", id, from)
		b.Queue("INSERT INTO items VALUES ($1, $2)", id, from+1)
		return b
	}
	return serve(ctx, func(ctx context.Context, id string) error {
		if _, err := db.CopyFrom(ctx, pgx.Identifier{"items"}, []string{"id", "n"}, pgx.CopyFromRows([][]any{{id, 0}})); err != nil {
			return err
		}
		if err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error { return tx.SendBatch(ctx, batchOf(id, 1)).Close() }); err != nil {
			return err
		}
		results := db.SendBatch(ctx, batchOf(id, 3))
		defer results.Close()
		results.Exec()
		if _, err := results.Exec(); buggy {
			return err
		}
		return results.Close()
	})
}

//dist:nodes=1 program=postgres
//dist:nodes=2 group=api ports=ready
func TestBatches(t *testing.T) {
	sweepBoth(t, func(t *testing.T, c *dist.Cluster, buggy bool) scenario {
		db := must(pgxpool.New(t.Context(), c.Group("postgres").URL()))
		t.Cleanup(db.Close)
		must(db.Exec(t.Context(), "CREATE TABLE items (id text, n int)"))
		dist.Serve(t.Context(), c.Group("api"), serveBatches, buggy)
		return scenario{
			request: request,
			check: func(ctx context.Context, id string, _ []error) error {
				var n int
				err := db.QueryRow(ctx, "SELECT count(DISTINCT n) FROM items WHERE id = $1", id).Scan(&n)
				return wantCount("items", n, 5, err)
			},
			labels:  []string{"end of COPY", "INSERT INTO items VALUES ($1, $2); INSERT"},
			failure: `refuses it with an error:\s+got 3 items`,
		}
	})
}
