package ownserver

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/explore"
)

const (
	postgresURL      = "postgres://app:$password@127.0.0.1:$port/postgres"
	postgresTLSOnly  = "postgres://tls:$password@127.0.0.1:$port/postgres"
	postgresKeywords = "user=app password=$password dbname=postgres port=$port"

	insertLabel = "INSERT INTO counters"
	encrypted   = "" // dist cannot read a label
)

var connections = map[string]struct {
	server *server
	connection
	label string // the beginning of that of a write
}{
	"pgx/url":               {postgres, connection{openSQL("pgx"), postgresURL + "?sslmode=disable"}, insertLabel},
	"pgx/keywords":          {postgres, connection{openSQL("pgx"), postgresKeywords + " host=localhost"}, insertLabel},
	"pgx/socket":            {postgres, connection{openSQL("pgx"), postgresKeywords + " host=$dir"}, insertLabel},
	"pgx/require":           {postgres, connection{openSQL("pgx"), postgresURL + "?sslmode=require"}, encrypted},
	"pgx/only-tls-prefer":   {postgres, connection{openSQL("pgx"), postgresTLSOnly + "?sslmode=prefer"}, encrypted},
	"pgxpool/url":           {postgres, connection{openPool, postgresURL}, insertLabel},
	"pgxpool/prefer":        {postgres, connection{openPool, postgresURL + "?sslmode=prefer"}, insertLabel},
	"pgxpool/socket":        {postgres, connection{openPool, "postgres://app:$password@/postgres?host=$dir&port=$port"}, insertLabel},
	"pgxpool/verify-full":   {postgres, connection{openPool, postgresKeywords + " host=localhost sslmode=verify-full sslrootcert=$dir/cert.pem"}, encrypted},
	"pgxpool/only-tls":      {postgres, connection{openPool, postgresTLSOnly}, encrypted},
	"mysql/tcp":             {mariadb, mariadb.admin, insertLabel},
	"mysql/socket":          {mariadb, connection{openSQL("mysql"), "app:$password@unix($dir/socket)/app"}, insertLabel},
	"mysql/tls":             {mariadb, connection{openSQL("mysql"), mariadb.admin.address + "?tls=skip-verify"}, encrypted},
	"go-redis/tcp":          {redisServer, redisServer.admin, "(set|incr) <id>"},
	"go-redis/socket":       {redisServer, connection{openRedis, "unix://:$password@$dir/socket"}, "(set|incr) <id>"},
	"go-redis/verified-tls": {redisServer, connection{openRedis, "rediss://:$password@localhost:$tlsport"}, encrypted},
}

// Over each connection, both sweeps find a bug, and pass its fix.
func TestConnections(t *testing.T) {
	needSweep(t)
	t.Parallel()
	for name, c := range connections {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			counter := c.service(t, c.server)
			race := expect.Failure(t, `(?s)the count is 1\n.*`+c.label, func(t testing.TB) { counter.Interleavings(t, getAndSet, getAndSet, countIs(2)) })
			if c.label == encrypted && strings.Contains(race, "counters") {
				t.Error("the connection is not encrypted")
			}
			counter.Interleavings(t, addOne, addOne, countIs(2))
			expect.Failure(t, `\A.*\(`+c.label+`.*\n +the count is 2`, func(t testing.TB) { counter.Exchanges(t, addOne, countIs(1)) })
			counter.Exchanges(t, setToOne, countIs(1))
		})
	}
}

// Each start of this service overwrites a package variable, which its requests use.
func TestClientInAPackageVariable(t *testing.T) {
	needSweep(t)
	t.Parallel()
	for _, name := range []string{"pgxpool/url", "pgx/require", "mysql/tcp", "go-redis/tcp"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := connections[name]
			var global atomic.Value
			counter := connection{func(ctx context.Context, s *server, address string) (client, error) {
				opened, err := c.open(ctx, s, address)
				if err == nil {
					global.Store(opened)
				}
				return opened, err
			}, c.address}.service(t, c.server)
			onGlobal := func(f func(context.Context, client, string) error) func(context.Context, client, string) error {
				return func(ctx context.Context, _ client, id string) error { return f(ctx, global.Load().(client), id) }
			}
			expect.Failure(t, `the count is 1\n +first, on copy-1 +second, on copy-1`, func(t testing.TB) {
				counter.Interleavings(t, onGlobal(getAndSet), onGlobal(getAndSet), countIs(2))
			})
			expect.Failure(t, `killed.*\n +the count is 2`, func(t testing.TB) {
				counter.Exchanges(t, onGlobal(addOne), countIs(1), explore.Only("kill"))
			})
			counter.Exchanges(t, onGlobal(setToOne), countIs(1))
		})
	}
}

// The other client has one connection, and no retries that could hide an error.
func TestOtherClientSeesNoError(t *testing.T) {
	needSweep(t)
	t.Parallel()
	for s, other := range map[*server]connection{
		postgres:    {openSession("pgx"), postgres.admin.address},
		mariadb:     {openSession("mysql"), mariadb.admin.address},
		redisServer: {openRedis, redisServer.admin.address + "?max_retries=-1&pool_size=1"},
	} {
		t.Run(s.debian, func(t *testing.T) {
			t.Parallel()
			defer keepBusy(t, other.direct(t, s))()
			counter := s.admin.service(t, s)
			counter.Interleavings(t, addOne, addOne, countIs(2))
			counter.Exchanges(t, setToOne, countIs(1))
		})
	}
}

// keepBusy has a client count until stop is called. No call may fail, and no write may be lost.
func keepBusy(t *testing.T, c client) (stop func()) {
	ctx, id, adds := t.Context(), rand.Text()[:12], 0
	done := make(chan struct{})
	var busy sync.WaitGroup
	busy.Go(func() {
		for tick := time.Tick(5 * time.Millisecond); ; adds++ {
			select {
			case <-done:
				return
			case <-tick:
			}
			if err := c.add(ctx, id); err != nil {
				t.Errorf("the other client: %v", err)
				return
			}
		}
	})
	return func() {
		close(done)
		busy.Wait()
		if n, err := c.get(ctx, id); err != nil || n != adds || n == 0 {
			t.Errorf("the other client has counted to %d, and reads %d, %v", adds, n, err)
		}
	}
}

// A shop has a database and a payment provider.
type shop struct {
	client
	provider string
}

// charge is idempotent if it has a key.
func (s shop) charge(ctx context.Context, id, key string) error {
	request, err := http.NewRequestWithContext(ctx, "POST", s.provider+"/"+id+"?key="+key, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

func TestHTTPServerBesideADatabase(t *testing.T) {
	needSweep(t)
	t.Parallel()
	postgres.need(t)
	var mu sync.Mutex
	charges := make(map[string]int)
	provider := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if id := r.URL.Path[1:]; r.FormValue("key") == "" || charges[id] == 0 {
			charges[id]++
		}
	}))
	defer provider.Close()
	service := explore.InProcess(t, func(ctx context.Context, via func(string) string) (shop, error) {
		db, err := openPool(ctx, postgres, via(postgres.expand(postgresURL)))
		return shop{db, via(provider.URL)}, err
	})
	pay := func(key string) func(context.Context, shop, string) error {
		return func(ctx context.Context, s shop, id string) error {
			if paid, err := s.get(ctx, id); err != nil || paid > 0 {
				return err
			}
			if err := s.charge(ctx, id, key); err != nil {
				return err
			}
			return s.set(ctx, id, 1)
		}
	}
	chargedOnce := func(_ context.Context, _ shop, id string, _ []error) error {
		mu.Lock()
		defer mu.Unlock()
		if charges[id] != 1 {
			return fmt.Errorf("%d charges", charges[id])
		}
		return nil
	}
	buggy, fixed := pay(""), pay("first")
	expect.Failure(t, `(?s)2 charges.*postgres-1: SELECT.*http-1: POST /<id>`, func(t testing.TB) { service.Interleavings(t, buggy, buggy, chargedOnce) })
	expect.Failure(t, `\A.*\(POST /<id>.*\n +2 charges`, func(t testing.TB) { service.Exchanges(t, buggy, chargedOnce) })
	service.Interleavings(t, fixed, fixed, chargedOnce)
	service.Exchanges(t, fixed, chargedOnce)
}
