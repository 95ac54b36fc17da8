// Package recipes runs the sections of docs/reference/recipes.md. go run ./images makes the images.
package recipes

import (
	"context"
	"database/sql"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
)

//go:generate go tool distgen

func TestPageShowsWhatIsRun(t *testing.T) {
	read := func(name string) string {
		data, err := os.ReadFile(name)
		require.NoError(t, err)
		return regexp.MustCompile(`(?m)^image = .*`).ReplaceAllString(string(data), "image")
	}
	_, page, _ := strings.Cut(read("../../../docs/reference/recipes.md"), "## In containers")
	var shown []string
	for _, block := range regexp.MustCompile("(?s)```toml\n(.*?)```").FindAllStringSubmatch(page, -1) {
		shown = append(shown, block[1])
	}
	_, sections, _ := strings.Cut(read("distributed.toml"), "\n\n")
	require.Equal(t, sections, strings.Join(shown, "\n"))
	require.Contains(t, page, read("testdata/postgres/zz-seed.sql"))
}

// twice runs two subtests on one cluster, which is reset between them. No client in this file
// retries, so each first query also tests the recipe's readiness.
func twice(t *testing.T, first, second func(*testing.T, *dist.Cluster)) {
	if testenv.RunWithOwnQuota(t) { // or the tests of another package could evict the idle cluster
		return
	}
	var id string
	t.Run("first", func(t *testing.T) {
		c := dist.Require(t)
		first(t, c)
		id = c.ID()
	})
	if id == "" {
		t.SkipNow() // this does not undo a failure of the first subtest
	}
	t.Run("after reset", func(t *testing.T) {
		c := dist.Require(t)
		require.Equal(t, id, c.ID(), "the cluster was replaced instead of reset")
		second(t, c)
	})
}

func open(t *testing.T, driver, source string) *sql.DB {
	db, err := sql.Open(driver, source)
	require.NoError(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

func query(t *testing.T, db *sql.DB, q string) (value string) {
	t.Helper()
	require.NoError(t, db.QueryRowContext(t.Context(), q).Scan(&value))
	return value
}

// testSQL changes the seeded data, and leaves open a transaction that holds locks on it.
func testSQL(outer *testing.T, driver string, source func(addr string) string, check func(*testing.T, *sql.DB)) {
	var pid int
	var left *sql.Tx
	twice(outer, func(t *testing.T, c *dist.Cluster) {
		pid = c.Node(0).PID()
		db := open(outer, driver, source(c.Node(0).Addr("sql")))
		require.Equal(t, "ada", query(t, db, "SELECT name FROM users"))
		check(t, db)

		_, err := db.Exec("UPDATE users SET name = 'bob'")
		require.NoError(t, err)
		_, err = db.Exec("CREATE TABLE extra (id int)")
		require.NoError(t, err)
		left, err = db.BeginTx(outer.Context(), nil)
		require.NoError(t, err)
		_, err = left.Exec("DELETE FROM users")
		require.NoError(t, err)
	}, func(t *testing.T, c *dist.Cluster) {
		require.Equal(t, pid, c.Node(0).PID(), "the server was restarted")
		db := open(t, driver, source(c.Node(0).Addr("sql")))
		require.Equal(t, "ada", query(t, db, "SELECT name FROM users"))
		require.Equal(t, "0", query(t, db, "SELECT count(*) FROM information_schema.tables WHERE table_name = 'extra'"))
		require.Error(t, left.Commit(), "the first test's connection is still open")
	})
}

//dist:nodes=1 program=postgres optional
func TestPostgres(t *testing.T) {
	source := func(addr string) string { return "postgres://postgres:secret@" + addr + "/app?sslmode=disable" }
	testSQL(t, "pgx", source, func(*testing.T, *sql.DB) {})
}

//dist:nodes=1 program=mariadb optional
func TestMariaDB(t *testing.T) {
	source := func(addr string) string { return "app:secret@tcp(" + addr + ")/app" }
	testSQL(t, "mysql", source, func(t *testing.T, db *sql.DB) {
		require.Equal(t, "77", query(t, db, "SELECT @@max_connections"), "the file in conf.d is ignored")
	})
}

//dist:nodes=1 program=redis optional
func TestRedis(outer *testing.T) {
	connect := func(c *dist.Cluster) *redis.Client {
		client := redis.NewClient(&redis.Options{Addr: c.Node(0).Addr("client"), MaxRetries: -1, DialerRetries: 1})
		outer.Cleanup(func() { client.Close() })
		return client
	}
	var pid int
	twice(outer, func(t *testing.T, c *dist.Cluster) {
		pid = c.Node(0).PID()
		client := connect(c)
		require.NoError(t, client.Set(t.Context(), "colour", "green", 0).Err())

		// A subscriber and a worker stay behind, and would take the next test's messages.
		_, err := client.Subscribe(outer.Context(), "news").Receive(t.Context())
		require.NoError(t, err)
		go client.BLPop(context.Background(), 0, "jobs")
		dist.Eventually(t, time.Minute, func(t testing.TB) {
			require.Contains(t, client.Info(t.Context(), "clients").Val(), "blocked_clients:1")
		})
	}, func(t *testing.T, c *dist.Cluster) {
		require.Equal(t, pid, c.Node(0).PID(), "the server was restarted")
		client, ctx := connect(c), t.Context()
		require.ErrorIs(t, client.Get(ctx, "colour").Err(), redis.Nil)
		require.NoError(t, client.RPush(ctx, "jobs", "one").Err())
		require.Equal(t, "one", client.LPop(ctx, "jobs").Val())
		require.Equal(t, map[string]int64{"news": 0}, client.PubSubNumSub(ctx, "news").Val())
	})
}

//dist:nodes=1 program=nats optional
func TestNATS(outer *testing.T) {
	connect := func(t *testing.T, c *dist.Cluster) jetstream.JetStream {
		nc, err := nats.Connect(c.Node(0).Addr("client"), nats.NoReconnect())
		require.NoError(t, err)
		outer.Cleanup(nc.Close)
		js, err := jetstream.New(nc)
		require.NoError(t, err)
		return js
	}
	twice(outer, func(t *testing.T, c *dist.Cluster) {
		_, err := connect(t, c).CreateStream(t.Context(), jetstream.StreamConfig{Name: "orders"})
		require.NoError(t, err)
	}, func(t *testing.T, c *dist.Cluster) {
		_, err := connect(t, c).Stream(t.Context(), "orders")
		require.ErrorIs(t, err, jetstream.ErrStreamNotFound)
	})
}

//dist:nodes=3 program=etcd optional
func TestEtcd(t *testing.T) {
	etcdctl := func(t *testing.T, n *dist.Node, args ...string) string {
		t.Helper()
		out, err := n.Exec(t.Context(), "etcdctl", args...)
		require.NoError(t, err)
		return string(out)
	}
	var pid int
	twice(t, func(t *testing.T, c *dist.Cluster) {
		pid = c.Node(0).PID()
		etcdctl(t, c.Node(0), "put", "colour", "green")
		require.Equal(t, "colour\ngreen\n", etcdctl(t, c.Node(2), "get", "", "--from-key"))
	}, func(t *testing.T, c *dist.Cluster) {
		require.Equal(t, pid, c.Node(0).PID(), "the server was restarted")
		require.Empty(t, etcdctl(t, c.Node(2), "get", "", "--from-key"))
	})
}
