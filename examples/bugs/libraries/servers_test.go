package libraries

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/jackc/pgx/v5/pgxpool"
)

// timeout is how long a test waits for what normally takes milliseconds.
const timeout = 2 * time.Second

func need(t *testing.T, command string) {
	t.Helper()
	if _, err := exec.LookPath(command); err != nil {
		t.Skipf("%s is not in PATH: apt install postgresql redis-server", command)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A task is the argument of a function that uses a library.
type task struct {
	Addr    string // of the server
	ID      string
	Variant string // of the library's configuration
}

func dsn(addr string) string { return "postgres://postgres@" + addr + "/postgres?sslmode=disable" }

// onNode returns a request that runs f on a node.
func onNode(f func(context.Context, task) error, addr, variant string) func(context.Context, *dist.Node, string) error {
	return func(ctx context.Context, n *dist.Node, id string) error {
		return dist.Do(ctx, n, f, task{addr, id, variant})
	}
}

// A database is the test's own connection to PostgreSQL, which no sweep breaks.
type database struct {
	*pgxpool.Pool
	addr string
}

// connect also creates the table in which the tests count effects.
func connect(t *testing.T, c *dist.Cluster) database {
	t.Helper()
	addr := c.Group("pg").Addrs("sql")[0]
	pool, err := pgxpool.New(t.Context(), dsn(addr))
	must(t, err)
	t.Cleanup(pool.Close)
	_, err = pool.Exec(t.Context(), `CREATE TABLE effects (id text)`)
	must(t, err)
	return database{pool, addr}
}

// effect returns a statement that has no arguments, and is not idempotent.
func effect(id string) string { return fmt.Sprintf(`INSERT INTO effects VALUES ('%s')`, id) }

func (db database) effects(ctx context.Context, id string) (n int, err error) {
	err = db.QueryRow(ctx, `SELECT count(*) FROM effects WHERE id = $1`, id).Scan(&n)
	return n, err
}

func (db database) wantEffects(t *testing.T, id string, want int) {
	t.Helper()
	if n, err := db.effects(t.Context(), id); err != nil || n != want {
		t.Errorf("the statement ran %d times (%v), want %d", n, err, want)
	}
}

// await polls until a query returns true.
func (db database) await(ctx context.Context, query string, args ...any) error {
	for tick := time.Tick(10 * time.Millisecond); ; <-tick {
		var ok bool
		if err := db.QueryRow(ctx, query, args...).Scan(&ok); err != nil || ok {
			return err
		}
	}
}

// noHang fails if a call waited until its deadline, even though a retry then succeeded.
func noHang(_ context.Context, _ string, calls []error) error {
	if errors.Is(errors.Join(calls...), context.DeadlineExceeded) {
		return errors.New("a call hung")
	}
	return nil
}
