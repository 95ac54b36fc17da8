package presets

import (
	"context"
	"database/sql"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
)

//dist:nodes=1 program=postgres
func TestPostgres(t *testing.T) { testSQL(t, "postgres", "pgx") }

//dist:nodes=1 program=mariadb
func TestMariaDB(t *testing.T) { testSQL(t, "mariadbd", "mysql") }

func testSQL(t *testing.T, server, driver string) {
	need(t, server)
	wantRefusal(t, func(url string) error {
		db, err := sql.Open(driver, url)
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		return db.PingContext(t.Context())
	})
	expect.Durable(t, dist.Require(t), (*dist.Node).PowerOff, func(ctx context.Context, url string) error {
		db, err := sql.Open(driver, url)
		if err != nil {
			return err
		}
		defer db.Close()
		_, err = db.ExecContext(ctx, "CREATE TABLE notes AS SELECT '✓' AS note")
		return err
	}, func(ctx context.Context, url string) (n int, err error) {
		db, err := sql.Open(driver, url)
		if err != nil {
			return 0, err
		}
		defer db.Close()
		err = db.QueryRowContext(ctx, "SELECT count(*) FROM notes WHERE note = '✓'").Scan(&n)
		return n, err
	})
}

//dist:nodes=1 program=postgres
func TestPostgresText(t *testing.T) {
	need(t, "postgres")
	wantWords(t, "pgx", map[string]string{
		"SELECT word FROM words WHERE word ILIKE 'école'":       "ÉCOLE",
		"SELECT lower(word) FROM words WHERE word ~* 'мир'":     "мир",
		"SELECT string_agg(word, ' ' ORDER BY word) FROM words": "Zoo apple ÉCOLE МИР",
		"SHOW default_text_search_config":                       "pg_catalog.english",
	})
}

//dist:nodes=1 program=mariadb
func TestMariaDBText(t *testing.T) {
	need(t, "mariadbd")
	wantWords(t, "mysql", map[string]string{
		"SELECT word FROM words WHERE word LIKE 'école'":     "ÉCOLE",
		"SELECT lower(word) FROM words WHERE word = 'мир'":   "мир",
		"SELECT group_concat(word ORDER BY word) FROM words": "apple,ÉCOLE,Zoo,МИР",
		"SELECT charset(word) FROM words":                    "utf8mb4",
	})
}

// wantWords checks the first value that each query returns from a table of words.
func wantWords(t *testing.T, driver string, queries map[string]string) {
	db, err := sql.Open(driver, dist.Require(t).URL())
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, statement := range []string{"CREATE TABLE words (word text)", "INSERT INTO words VALUES ('apple'), ('МИР'), ('ÉCOLE'), ('Zoo')"} {
		if _, err := db.ExecContext(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	for query, want := range queries {
		var got string
		if err := db.QueryRowContext(t.Context(), query).Scan(&got); got != want {
			t.Errorf("%s: got %q, %v, want %q", query, got, err, want)
		}
	}
}

//dist:nodes=1 program=redis
func TestRedis(t *testing.T) {
	need(t, "redis-server")
	dial := func(url string) *redis.Client {
		options, err := redis.ParseURL(url)
		if err != nil {
			t.Fatal(err)
		}
		options.MaxRetries = -1
		client := redis.NewClient(options)
		t.Cleanup(func() { client.Close() })
		return client
	}
	wantRefusal(t, func(url string) error { return dial(url).Ping(t.Context()).Err() })
	expect.Durable(t, dist.Require(t), (*dist.Node).PowerOff,
		func(ctx context.Context, url string) error { return dial(url).Incr(ctx, "notes").Err() },
		func(ctx context.Context, url string) (int, error) { return dial(url).Get(ctx, "notes").Int() })
}

//dist:nodes=1 program=nats
func TestNATS(t *testing.T) {
	need(t, "nats-server")
	c, crash := dist.Require(t), (*dist.Node).PowerOff
	if version, _ := c.Node(0).Exec(t.Context(), "nats-server", "--version"); strings.Contains(string(version), "v2.9.") {
		crash = func(n *dist.Node, _ context.Context) error { return n.Kill() } // it cannot sync each write
	}
	dial := func(url string) jetstream.JetStream {
		conn, err := nats.Connect(url, nats.NoReconnect())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(conn.Close)
		js, _ := jetstream.New(conn) // only options can be wrong
		return js
	}
	wantRefusal(t, func(url string) error {
		conn, err := nats.Connect(url, nats.NoReconnect())
		conn.Close()
		return err
	})
	expect.Durable(t, c, crash, func(ctx context.Context, url string) error {
		js := dial(url)
		if _, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "notes"}); err != nil {
			return err
		}
		_, err := js.Publish(ctx, "notes", nil)
		return err
	}, func(ctx context.Context, url string) (int, error) {
		stream, err := dial(url).Stream(ctx, "notes")
		if err != nil {
			return 0, err
		}
		return int(stream.CachedInfo().State.Msgs), nil
	})
}

//dist:nodes=3 program=etcd
func TestEtcd(t *testing.T) {
	need(t, "etcd")
	c := dist.Require(t)
	dial := func(url string) *clientv3.Client {
		client, err := clientv3.NewFromURL(url)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close() })
		return client
	}
	expect.Durable(t, c, (*dist.Node).PowerOff, func(ctx context.Context, _ string) error {
		_, err := dial(c.Node(1).URL()).Put(ctx, "note", "") // the nodes are one cluster
		return err
	}, func(ctx context.Context, url string) (int, error) {
		got, err := dial(url).Get(ctx, "note")
		if err != nil {
			return 0, err
		}
		return len(got.Kvs), nil
	})
}

//dist:nodes=1 program=redis
//dist:nodes=3 program=api
func TestStartInTurn(t *testing.T) {
	need(t, "redis-server")
	if err := dist.Require(t).WaitHealthy(t.Context()); err != nil {
		t.Error(err)
	}
}

// wantRefusal checks that the cluster's URL lets a client in, but not without its password, or with another.
func wantRefusal(t *testing.T, logIn func(url string) error) {
	t.Helper()
	url := dist.Require(t).URL()
	if err := logIn(url); err != nil {
		t.Fatal(err)
	}
	password := regexp.MustCompile(`:\w+@`)
	for _, other := range []string{"@", ":guess@"} {
		if url := password.ReplaceAllString(url, other); logIn(url) == nil {
			t.Errorf("a client can log in with %s", url)
		}
	}
}

// need skips a test without its server. The word optional would also skip it if the preset did not work.
func need(t *testing.T, command string) {
	t.Helper()
	_, err := exec.LookPath(command)
	elsewhere, _ := filepath.Glob("/usr/lib/*/*/bin/" + command)
	if _, sbin := exec.LookPath("/usr/sbin/" + command); err != nil && sbin != nil && elsewhere == nil {
		t.Skip(err)
	}
}
