package races

import (
	"cmp"
	"context"
	"database/sql"
	"flag"
	"maps"
	"regexp"
	"slices"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/explore"
)

var (
	sweeps  = flag.Bool("sweep", false, "sweep the races and their fixes")
	replays = flag.Int("replays", 1, "how often to replay each failure")
)

//dist:nodes=1 program=postgres group=db
//dist:nodes=1 program=redis
//dist:nodes=2 group=api
func TestPostgreSQL(t *testing.T) {
	newSuite(t, "pgx").run(t, map[string]sql.IsolationLevel{
		"lost-update": sql.LevelRepeatableRead,
		"read-skew":   sql.LevelRepeatableRead,
		"write-skew":  sql.LevelSerializable,
		"phantom":     sql.LevelSerializable,
	})
}

//dist:nodes=1 program=mariadb group=db
//dist:nodes=1 program=redis
//dist:nodes=2 group=api
func TestMariaDB(t *testing.T) {
	s := newSuite(t, "mysql")
	lostUpdate := sql.LevelSerializable
	var snapshots bool // older servers lack the variable, and newer ones have it on
	if s.db.QueryRow(`SELECT @@innodb_snapshot_isolation`).Scan(&snapshots) == nil && snapshots {
		lostUpdate = sql.LevelRepeatableRead
	}
	s.run(t, map[string]sql.IsolationLevel{
		"lost-update": lostUpdate,
		"read-skew":   sql.LevelRepeatableRead,
		"write-skew":  sql.LevelSerializable,
		"phantom":     sql.LevelSerializable,
	})
}

var symptoms = map[string]string{
	"lost-update": "the balance is 110, want 120",
	"read-skew":   wrongTotal,
	"write-skew":  "overdrawn by 100",
	"phantom":     "booked 2 times",
	"lock-order":  "(?i)deadlock",
	"get-and-set": "the count is 1",
	"stale-fill":  "the cache has 100, and the database 110",
}

type suite struct {
	*service
	servers    config
	api        *dist.Cluster
	interleave func(s suite, t testing.TB, first, second call) // the form of the sweeps
}

func newSuite(t *testing.T, driver string) suite {
	if !*sweeps {
		t.Skip("takes minutes: pass -args -sweep")
	}
	c := dist.Require(t)
	servers := config{driver, c.Group("db").URL(), c.Group("redis").URL()}
	s, err := connect(servers)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	for _, statement := range schema {
		if _, err := s.db.Exec(statement); err != nil {
			t.Fatal(err)
		}
	}
	dist.Do(t.Context(), c.Group("api"), start, servers)
	return suite{service: s, servers: servers, api: c.Group("api")}
}

// run sweeps all races in each form. safeFrom has the lowest level that prevents each anomaly.
func (s suite) run(t *testing.T, safeFrom map[string]sql.IsolationLevel) {
	s.interleave = suite.onNodes
	t.Run("nodes", func(t *testing.T) { s.sweepAll(t, safeFrom) })
	s.interleave = suite.inProcess
	t.Run("in-process", func(t *testing.T) { s.sweepAll(t, safeFrom) })
	s.interleave = suite.withOneHandle
	t.Run("one-handle", func(t *testing.T) { s.sweepAll(t, safeFrom) })
}

func (s suite) sweepAll(t *testing.T, safeFrom map[string]sql.IsolationLevel) {
	for _, name := range slices.Sorted(maps.Keys(safeFrom)) {
		for _, level := range []sql.IsolationLevel{sql.LevelReadUncommitted, sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable} {
			t.Run(name+"/"+level.String(), func(t *testing.T) {
				if level < safeFrom[name] {
					s.wantFailure(t, name, level)
				} else {
					s.sweep(t, name, level)
				}
			})
		}
	}
	for _, name := range []string{"lock-order", "get-and-set", "stale-fill"} {
		t.Run(name, func(t *testing.T) { s.wantFailure(t, name, sql.LevelDefault) })
	}
	for _, name := range []string{"for-update", "unique-index", "version-column", "advisory-lock", "redis-lock", "deadlock-retries"} {
		t.Run("fix/"+name, func(t *testing.T) { s.sweep(t, name, sql.LevelDefault) })
	}
	t.Run("fix/retries", func(t *testing.T) { s.sweep(t, "retries", sql.LevelSerializable) })
}

func (s suite) sweep(t testing.TB, name string, level sql.IsolationLevel) {
	s.interleave(s, t, call{Race: name, Level: level, Side: 0}, call{Race: name, Level: level, Side: 1})
}

func (s suite) onNodes(t testing.TB, first, second call) {
	open := func(ctx context.Context, _ *dist.Node, id string) error { return openAccounts(ctx, s.service, id) }
	check := func(ctx context.Context, id string, calls []error) error {
		return first.check(ctx, s.service, id, calls)
	}
	explore.Interleavings(t, s.api, first.send, second.send, check, explore.Before(open))
}

func (s suite) inProcess(t testing.TB, first, second call) {
	bank := explore.InProcess(t, func(_ context.Context, via func(string) string) (*service, error) {
		return connect(config{s.servers.Driver, via(s.servers.URL), via(s.servers.Redis)})
	})
	bank.Before(openAccounts).Interleavings(t, first.handle, second.handle, first.check)
}

// withOneHandle sweeps a service that runs as one process, whose requests share their pools.
func (s suite) withOneHandle(t testing.TB, first, second call) {
	var only *service
	bank := explore.InProcess(t, func(_ context.Context, via func(string) string) (_ *service, err error) {
		if only == nil {
			only, err = connect(config{s.servers.Driver, via(s.servers.URL), via(s.servers.Redis)})
		}
		return only, err
	})
	bank.Before(openAccounts).Interleavings(t, first.handle, second.handle, first.check)
}

func openAccounts(ctx context.Context, s *service, id string) error {
	r := call{}.request(ctx, s, id)
	for n := range 2 {
		r.exec(`INSERT INTO accounts (id, n, balance) VALUES (?, %d, %d)`, n, opening)
	}
	return r.err
}

// check checks the invariant of the call's race.
func (c call) check(ctx context.Context, s *service, id string, calls []error) error {
	r := c.request(ctx, s, id)
	verdict := races[c.Race].check(r, calls)
	return cmp.Or(r.err, verdict)
}

func (s suite) wantFailure(t *testing.T, name string, level sql.IsolationLevel) {
	sweep := func(t testing.TB) { s.sweep(t, name, level) }
	replay := regexp.MustCompile(`DIST_EXCHANGE=(\S+)`).FindStringSubmatch(expect.Failure(t, symptoms[name], sweep))
	if replay == nil {
		t.Fatal("no replay command")
	}
	t.Setenv("DIST_EXCHANGE", replay[1])
	for range *replays {
		t.Run("replay", func(t *testing.T) { expect.Failure(t, symptoms[name], sweep) })
	}
}
