package stacks

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// A form is one way to store an order in one request.
type form struct {
	Name string
	// SQL is a statement, or a batch of pgx. ID stands for the order's id, and a parameter gets a value of Size bytes.
	SQL  []string
	Size int
}

func (f form) store(ctx context.Context, conn *sql.Conn, id string) error {
	batch := new(pgx.Batch)
	for _, text := range f.SQL {
		q := batch.Queue(strings.ReplaceAll(text, "ID", "'"+id+"'"))
		if f.Size > 0 {
			q.Arguments = []any{strings.Repeat("x", f.Size)}
		}
	}
	if batch.Len() > 1 {
		return conn.Raw(func(c any) error { return c.(*stdlib.Conn).Conn().SendBatch(ctx, batch).Close() })
	}
	q := batch.QueuedQueries[0]
	_, err := conn.ExecContext(ctx, q.SQL, q.Arguments...)
	return err
}

// A formClient keeps its connection, so a refusal has to leave that usable.
type formClient struct {
	Driver, Options string
	Form            form
}

func serveForm(ctx context.Context, c formClient) error {
	url := dist.Self(ctx).Group("db").URL()
	if !strings.Contains(url, "?") {
		url += "?"
	}
	conn := must(must(sql.Open(c.Driver, url+c.Options)).Conn(ctx))
	return serve(ctx, func(ctx context.Context, id string) error {
		err := c.Form.store(ctx, conn, id)
		if err != nil {
			must(conn.ExecContext(ctx, "ROLLBACK"))
		}
		return err
	})
}

// wantRefusal requires that a sweep refuses the request, and that a refused one stores nothing.
func wantRefusal(t *testing.T, c *dist.Cluster, count func(ctx context.Context, id string) (int, error)) {
	var usual int
	var refused bool
	explore.Exchanges(t, c.Group("api"), request, func(ctx context.Context, id string, calls []error) error {
		if err := errors.Join(calls...); err != nil {
			if !strings.Contains(err.Error(), "injected by dist") {
				return fmt.Errorf("not the injected error: %w", err)
			}
			refused = true
		}
		n, err := count(ctx, id)
		if usual == 0 {
			usual = n
		}
		return wantCount("orders", n, max(usual, 1), err)
	}, explore.Only("error-reply"))
	if !refused {
		t.Error("the request was never refused")
	}
}

func refuseForms(t *testing.T, client formClient, schema []string, forms []form) {
	for _, client.Form = range forms {
		t.Run(client.Driver+"/"+client.Form.Name, func(t *testing.T) {
			c := dist.Require(t)
			db := openSQL(c.Group("db").URL())
			t.Cleanup(func() { db.Close() })
			for _, statement := range schema {
				must(db.Exec(statement))
			}
			dist.Serve(t.Context(), c.Group("api"), serveForm, client)
			wantRefusal(t, c, func(ctx context.Context, id string) (n int, err error) {
				err = db.QueryRowContext(ctx, "SELECT count(*) FROM orders WHERE id = '"+id+"'").Scan(&n)
				return n, err
			})
		})
	}
}

//dist:nodes=1 group=db program=postgres
//dist:nodes=1 group=api ports=ready
func TestRefusalsOfPostgres(t *testing.T) {
	const insert = "INSERT INTO orders VALUES (ID, $1)"
	schema := []string{
		"CREATE TABLE orders (id text, note text)",
		"CREATE FUNCTION add_order(text, text) RETURNS void LANGUAGE sql AS 'INSERT INTO orders VALUES ($1, $2)'",
		"CREATE PROCEDURE place(text) LANGUAGE sql AS 'INSERT INTO orders VALUES ($1)'",
	}
	refuseForms(t, formClient{Driver: "postgres"}, schema, []form{
		{"function", []string{"SELECT add_order(ID, $1)"}, 1},
		{"block", []string{"DO $$ BEGIN CALL place(ID); COMMIT; END $$"}, 0},
		{"execute", []string{"DEALLOCATE ALL; PREPARE a AS INSERT INTO orders VALUES ($1); EXECUTE a(ID)"}, 0},
		{"transaction", []string{"BEGIN; CALL place(ID); CALL place(ID); COMMIT"}, 0},
	})
	refuseForms(t, formClient{Driver: "pgx"}, schema, []form{
		{"transaction", []string{"BEGIN", "CALL place(ID)", "CALL place(ID)", "COMMIT"}, 0},
		{"large value", []string{insert}, 1 << 20},
		{"batch", slices.Repeat([]string{insert}, 300), 100},
		{"huge batch", slices.Repeat([]string{insert}, 150), 20 << 10},
	})
}

//dist:nodes=1 group=db program=mariadb
//dist:nodes=1 group=api ports=ready
func TestRefusalsOfMariaDB(t *testing.T) {
	schema := []string{
		"CREATE TABLE orders (id text, note longtext)",
		"CREATE PROCEDURE place(id text) INSERT INTO orders VALUES (id, '')",
		"CREATE FUNCTION add_order(id text) RETURNS int BEGIN CALL place(id); RETURN 1; END",
	}
	// With such small packets, the driver sends a large value ahead of its statement.
	refuseForms(t, formClient{Driver: "mysql", Options: "&multiStatements=true&maxAllowedPacket=500000"}, schema, []form{
		{"function", []string{"SELECT add_order(ID)"}, 0},
		{"transaction", []string{"BEGIN; SELECT 1; CALL place(ID); CALL place(ID); COMMIT"}, 0},
		{"large value", []string{"INSERT INTO orders VALUES (ID, ?)"}, 1 << 20},
	})
}

func serveLargeDocuments(ctx context.Context, size int) error {
	orders := dialMongoDB(dist.T(ctx), dist.Self(ctx).Group("mongodb").URL()).Collection("orders")
	return serve(ctx, func(ctx context.Context, id string) error {
		_, err := orders.InsertOne(ctx, bson.D{{Key: "order", Value: id}, {Key: "note", Value: make([]byte, size)}})
		return err
	})
}

//dist:nodes=1 program=mongodb
//dist:nodes=1 group=api ports=ready
func TestRefusalsOfMongoDB(t *testing.T) {
	c := dist.Require(t)
	orders := dialMongoDB(t, c.Group("mongodb").URL()).Collection("orders")
	dist.Serve(t.Context(), c.Group("api"), serveLargeDocuments, 3<<20)
	wantRefusal(t, c, func(ctx context.Context, id string) (int, error) {
		n, err := orders.CountDocuments(ctx, bson.M{"order": id})
		return int(n), err
	})
}

// serveTwoRows writes two rows in a transaction. Its mistake is to retry only the statement that has failed.
func serveTwoRows(ctx context.Context, buggy bool) error {
	db := openSQL(dist.Self(ctx).Group("db").URL())
	return serve(ctx, func(ctx context.Context, id string) error {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		for line := range 2 {
			const insert = "INSERT INTO items VALUES (?, ?)"
			if _, err = tx.Exec(insert, id, line); err != nil && buggy {
				_, err = tx.Exec(insert, id, line)
			}
			if err != nil {
				return err
			}
		}
		return tx.Commit()
	})
}

//dist:nodes=1 group=db program=mariadb
//dist:nodes=2 group=api ports=ready
func TestDeadlockOfMariaDB(t *testing.T) {
	sweepBoth(t, func(t *testing.T, c *dist.Cluster, buggy bool) scenario {
		db := openSQL(c.Group("db").URL())
		t.Cleanup(func() { db.Close() })
		must(db.Exec("CREATE TABLE items (id text, line int)"))
		dist.Serve(t.Context(), c.Group("api"), serveTwoRows, buggy)
		return scenario{
			request: request,
			check: func(ctx context.Context, id string, _ []error) error {
				var n int
				err := db.QueryRowContext(ctx, "SELECT count(*) FROM items WHERE id = ?", id).Scan(&n)
				return wantCount("items", n, 2, err)
			},
			options: []explore.Option{explore.Only("error-reply", "repeated-error", "deadlock")},
			failure: `got 1 items.*fails: deadlock\n`,
		}
	})
}
