package stacks

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"

	_ "github.com/lib/pq"

	"github.com/distkit/dist"
)

func openSQL(url string) *sql.DB {
	if strings.HasPrefix(url, "postgres:") {
		return must(sql.Open("postgres", url))
	}
	return must(sql.Open("mysql", url))
}

// serveTotals counts some rows, by a statement that it prepares at start. Its mistake is not to check rows.Err.
func serveTotals(ctx context.Context, buggy bool) error {
	db := openSQL(dist.Self(ctx).Group("db").URL())
	items := must(db.Prepare("SELECT cents FROM items"))
	return serve(ctx, func(ctx context.Context, id string) error {
		rows, err := items.QueryContext(ctx)
		if err != nil {
			return err
		}
		n := 0
		for rows.Next() {
			n++
		}
		if err := rows.Err(); err != nil && !buggy {
			return err
		}
		_, err = db.ExecContext(ctx, fmt.Sprintf("INSERT INTO totals VALUES ('%s', %d)", id, n))
		return err
	})
}

func totals(t *testing.T, c *dist.Cluster, buggy bool) scenario {
	db := openSQL(c.Group("db").URL())
	t.Cleanup(func() { db.Close() })
	must(db.Exec("CREATE TABLE totals (id text, n int)"))
	must(db.Exec("CREATE TABLE items AS SELECT 1 AS cents UNION SELECT 2 UNION SELECT 3 UNION SELECT 4"))
	dist.Serve(t.Context(), c.Group("api"), serveTotals, buggy)
	return scenario{
		request: request,
		check: func(ctx context.Context, id string, _ []error) error {
			var n int
			err := db.QueryRowContext(ctx, "SELECT min(n) FROM totals WHERE id = '"+id+"'").Scan(&n)
			return wantCount("items", n, 4, err)
		},
		labels:  []string{"SELECT cents FROM items", "INSERT INTO totals"},
		failure: `\(SELECT cents .* ends halfway`,
	}
}

//dist:nodes=1 group=db program=postgres
//dist:nodes=2 group=api ports=ready
func TestRowsOfPostgres(t *testing.T) { sweepBoth(t, totals) }

//dist:nodes=1 group=db program=mariadb
//dist:nodes=2 group=api ports=ready
func TestRowsOfMariaDB(t *testing.T) { sweepBoth(t, totals) }
