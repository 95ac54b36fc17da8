package races

import (
	"context"
	"database/sql"
	"fmt"
	"strings"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/redis/go-redis/v9"

	"github.com/distkit/dist"
)

// Each id has the accounts 0 and 1.
var schema = []string{
	`CREATE TABLE accounts (id varchar(12), n int, balance int, version int DEFAULT 0, PRIMARY KEY (id, n))`,
	`CREATE TABLE bookings (id varchar(12), guest int, PRIMARY KEY (id, guest))`,
	`CREATE TABLE seats (id varchar(12) UNIQUE, guest int)`,
}

const opening = 100 // the balance of a new account

// A service has the clients of a node, of a copy in the test's process, or of the test.
type service struct {
	db         *sql.DB
	cache      *redis.Client
	isPostgres bool
}

type config struct{ Driver, URL, Redis string }

func connect(c config) (*service, error) {
	cache, err := redis.ParseURL(c.Redis)
	if err != nil {
		return nil, err
	}
	db, err := sql.Open(c.Driver, c.URL)
	return &service{db, redis.NewClient(cache), c.Driver == "pgx"}, err
}

func (s *service) Close() {
	s.db.Close()
	s.cache.Close()
}

// own is the service of this node.
var own *service

func start(_ context.Context, c config) (err error) {
	own, err = connect(c)
	return err
}

// A call asks a service to serve one of the two requests of a race.
type call struct {
	Race  string
	Level sql.IsolationLevel
	ID    string
	Side  int // 0 or 1
}

func (c call) request(ctx context.Context, s *service, id string) *request {
	c.ID = id
	return &request{service: s, call: c, ctx: ctx, conn: s.db}
}

func (c call) handle(ctx context.Context, s *service, id string) error {
	return races[c.Race].handle(c.request(ctx, s, id))
}

func serve(ctx context.Context, c call) error { return c.handle(ctx, own, c.ID) }

func (c call) send(ctx context.Context, n *dist.Node, id string) error {
	c.ID = id
	return dist.Do(ctx, n, serve, c)
}

// A request makes queries about its id. After the first error they do nothing, which keeps the handlers short.
type request struct {
	*service
	call
	ctx  context.Context
	conn interface {
		ExecContext(context.Context, string, ...any) (sql.Result, error)
		QueryRowContext(context.Context, string, ...any) *sql.Row
	}
	err error
}

// statement formats a statement whose only parameter, ?, is the id.
func (r *request) statement(format string, args []any) string {
	if r.isPostgres {
		format = strings.Replace(format, "?", "$1", 1)
	}
	return fmt.Sprintf(format, args...)
}

func (r *request) query(format string, args ...any) (value int) {
	if r.err == nil {
		r.err = r.conn.QueryRowContext(r.ctx, r.statement(format, args), r.ID).Scan(&value)
	}
	return value
}

func (r *request) exec(format string, args ...any) (rows int64) {
	var result sql.Result
	if r.err == nil {
		result, r.err = r.conn.ExecContext(r.ctx, r.statement(format, args), r.ID)
	}
	if r.err == nil {
		rows, r.err = result.RowsAffected()
	}
	return rows
}

func (r *request) balance(n int) int {
	return r.query(`SELECT balance FROM accounts WHERE id = ? AND n = %d`, n)
}

func (r *request) setBalance(n, balance int) {
	r.exec(`UPDATE accounts SET balance = %d WHERE id = ? AND n = %d`, balance, n)
}

func (r *request) add(n, amount int) {
	r.exec(`UPDATE accounts SET balance = balance + %d WHERE id = ? AND n = %d`, amount, n)
}

// inTransaction returns a handler that runs f in a transaction at the call's isolation level.
func inTransaction(f func(*request)) func(*request) error {
	return func(outer *request) error {
		tx, err := outer.db.BeginTx(outer.ctx, &sql.TxOptions{Isolation: outer.Level})
		if err != nil {
			return err
		}
		defer tx.Rollback()
		r := *outer
		r.conn = tx
		if f(&r); r.err != nil {
			return r.err
		}
		return tx.Commit()
	}
}
