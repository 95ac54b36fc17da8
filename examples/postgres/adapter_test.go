package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/workload"
)

const (
	schema   = `create table lists (key text primary key, list int[] not null)`
	read     = `select (select list from lists where key = $1)`
	appendTo = `insert into lists values ($1, array[$2::int]) on conflict (key) do update set list = lists.list || excluded.list`
)

// lists is the adapter for workload.Append: a connection whose transactions have one isolation level.
type lists struct {
	conn  *pgx.Conn
	level pgx.TxIsoLevel
}

func dial(ctx context.Context, level pgx.TxIsoLevel) func(*dist.Node) (workload.AppendClient, error) {
	return func(n *dist.Node) (workload.AppendClient, error) {
		conn, err := connect(ctx, n)
		return lists{conn, level}, err
	}
}

func connect(ctx context.Context, n *dist.Node) (*pgx.Conn, error) {
	return pgx.Connect(ctx, "postgres://postgres@"+n.Addr("sql")+"?sslmode=disable")
}

func (l lists) Transact(ctx context.Context, ops []workload.Op) error {
	err := pgx.BeginTxFunc(ctx, l.conn, pgx.TxOptions{IsoLevel: l.level}, func(tx pgx.Tx) (err error) {
		for i := 0; i < len(ops) && err == nil; i++ {
			if op := &ops[i]; op.Read {
				err = tx.QueryRow(ctx, read, op.Key).Scan(&op.List)
			} else {
				_, err = tx.Exec(ctx, appendTo, op.Key, op.Value)
			}
		}
		return err
	})
	return markRollback(err)
}

func markRollback(err error) error {
	// After a serialization failure or a deadlock, the transaction has been rolled back.
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && (e.Code == "40001" || e.Code == "40P01") {
		return fmt.Errorf("%w: %w", history.ErrNotDone, err)
	}
	return err
}

func (l lists) Close() error { return l.conn.Close(context.Background()) }
