package ownserver

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/explore"
)

// The sweeps in this file cannot find their service's bug, and have to say so.

// A transcript keeps what a sweep says, also its failures.
type transcript struct {
	testing.TB
	mu     sync.Mutex
	text   string
	failed bool
}

func (r *transcript) Logf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.text += fmt.Sprintf(format+"\n", args...)
}

func (r *transcript) Errorf(format string, args ...any) {
	r.Logf(format, args...)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed = true
}

// wantGaps runs a sweep, which has to fail for a lack of exactly these kinds of evidence, or not at all. The kind order depends on the
// machine's load, and is ignored.
func wantGaps(t *testing.T, want string, sweep func(testing.TB)) {
	t.Helper()
	r := &transcript{TB: t}
	sweep(r)
	var got []string
	for _, m := range regexp.MustCompile(`(?m)^not (?:covered|checked): .* \[(\w+).*\]$`).FindAllStringSubmatch(r.text, -1) {
		if m[1] != "order" {
			got = append(got, m[1])
		}
	}
	if t.Log(r.text); r.failed != (want != "") || strings.Join(got, " ") != want {
		t.Errorf("failed: %v, with the gaps %q; want %q", r.failed, got, want)
	}
}

var drivers = map[string]*server{"pgx": postgres, "mysql": mariadb}

// bookUnlessBooked checks, and then acts.
func bookUnlessBooked(ctx context.Context, c client, id string) error {
	if n, err := c.(sqlClient).query(ctx, booked, id); err != nil || n > 0 {
		return err
	}
	return c.(sqlClient).exec(ctx, `INSERT INTO bookings VALUES ($1)`, id)
}

func bookedAtMostOnce(ctx context.Context, c client, id string, _ []error) error {
	n, err := c.(sqlClient).query(ctx, booked, id)
	if n > 1 {
		return errTwice
	}
	return err
}

// openInTransaction is the usual test helper that needs no cleaning up, because it commits nothing.
func openInTransaction(driver string) opener {
	return func(ctx context.Context, _ *server, address string) (client, error) {
		db, err := sql.Open(driver, address)
		if err != nil {
			return nil, err
		}
		tx, err := db.BeginTx(ctx, nil)
		return newSQLClient(tx, driver, func() { db.Close() }), err
	}
}

func TestWritesThatNeverCommit(t *testing.T) {
	for driver, s := range drivers {
		t.Run(driver, func(t *testing.T) {
			if s != postgres {
				needSweep(t)
			}
			enclosed := connection{openInTransaction(driver), s.admin.address}.service(t, s)
			wantGaps(t, "commit", func(t testing.TB) { enclosed.Interleavings(t, bookUnlessBooked, bookUnlessBooked, bookedAtMostOnce) })

			r := &transcript{TB: t}
			enclosed.Before(setToOne).Exchanges(r, bookUnlessBooked, countIs(1))
			if !r.failed || !strings.Contains(r.text, "is in a transaction that is still open") {
				t.Errorf("the check cannot see the data of Before, and the sweep does not say why:\n%s", r.text)
			}
		})
	}
}

func TestEachRequestIsRolledBack(t *testing.T) {
	needSweep(t)
	for driver, s := range drivers {
		t.Run(driver, func(t *testing.T) {
			session := connection{openSession(driver), s.admin.address}.service(t, s)
			endingWith := func(end string) func(testing.TB) {
				request := func(ctx context.Context, c client, id string) error {
					exec := c.(sqlClient).exec
					return errors.Join(exec(ctx, "BEGIN"), bookUnlessBooked(ctx, c, id), exec(ctx, end))
				}
				return func(t testing.TB) { session.Interleavings(t, request, request, bookedAtMostOnce) }
			}
			wantGaps(t, "commit", endingWith("ROLLBACK"))
			expect.Failure(t, errTwice.Error(), endingWith("COMMIT"))
		})
	}
}

// A transaction that only holds a lock for the work on another server has nothing to commit.
func TestLockThatIsRolledBack(t *testing.T) {
	needSweep(t)
	postgres.need(t)
	lock := "lock_" + strings.ToLower(rand.Text())
	create := `CREATE FUNCTION ` + lock + `(text) RETURNS void LANGUAGE sql AS 'SELECT pg_advisory_xact_lock(hashtext($1))'`
	if err := postgres.admin.direct(t, postgres).(sqlClient).exec(t.Context(), create); err != nil {
		t.Fatal(err)
	}
	provider := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer provider.Close()
	type app struct {
		*pgxpool.Pool
		provider string
	}
	service := explore.InProcess(t, func(ctx context.Context, via func(string) string) (app, error) {
		pool, err := pgxpool.New(ctx, via(postgres.expand(postgres.admin.address)))
		return app{pool, via(provider.URL)}, err
	})
	request := func(ctx context.Context, a app, id string) error {
		tx, err := a.Begin(ctx)
		if err != nil {
			return err
		}
		defer tx.Rollback(ctx)
		if _, err := tx.Exec(ctx, `SELECT `+lock+`($1)`, id); err != nil {
			return err
		}
		response, err := http.Post(a.provider+"/"+id, "", nil)
		if err != nil {
			return err
		}
		return response.Body.Close()
	}
	anything := func(ctx context.Context, _ app, _ string, _ []error) error { return ctx.Err() }
	wantGaps(t, "", func(t testing.TB) { service.Exchanges(t, request, anything, explore.Only("lost-reply")) })
}

// Without Before, there is no row to update.
func TestWritesThatMatchNoRow(t *testing.T) {
	needSweep(t)
	for driver, s := range drivers {
		t.Run(driver, func(t *testing.T) {
			update := statement{sql: guarded}.run
			anything := func(ctx context.Context, _ client, _ string, _ []error) error { return ctx.Err() }
			service := s.admin.service(t, s)
			wantGaps(t, "conflict", func(t testing.TB) { service.Interleavings(t, update, update, anything) })
			wantGaps(t, "", func(t testing.TB) { service.Before(setToZero).Interleavings(t, update, update, anything) })
		})
	}
}

func TestTLSHidesErrorReplies(t *testing.T) {
	needSweep(t)
	t.Setenv("DIST_STRICT", "1") // or else the sweep would skip this test
	for name, want := range map[string]string{"pgx/require": "opaque", "mysql/tls": "opaque", "go-redis/verified-tls": "opaque", "pgx/url": ""} {
		t.Run(name, func(t *testing.T) {
			c := connections[name]
			service := c.service(t, c.server)
			wantGaps(t, want, func(t testing.TB) { service.Exchanges(t, setToOne, countIs(1)) })
		})
	}
}

// startWorker returns a pool, and does the jobs of a table, whose name is also that of a channel. It has a bug: only when it starts
// does it look for the jobs of which it was not notified.
func startWorker(ctx context.Context, url, jobs string) (*pgxpool.Pool, error) {
	pool, err := pgxpool.New(ctx, url)
	if err != nil {
		return nil, err
	}
	listen(ctx, url, jobs, func(id string) error {
		_, err := pool.Exec(ctx, `UPDATE `+jobs+` SET done = true WHERE id = $1`, id)
		return err
	})
	_, err = pool.Exec(ctx, `UPDATE `+jobs+` SET done = true WHERE NOT done`)
	return pool, err
}

// listen returns once it is subscribed to a channel. Until ctx ends, it retries handle for each notification, and reconnects.
func listen(ctx context.Context, url, channel string, handle func(payload string) error) {
	subscribed := make(chan struct{})
	isSubscribed := sync.OnceFunc(func() { close(subscribed) })
	go retry(ctx, func() error {
		conn, err := pgx.Connect(ctx, url)
		if err != nil {
			return err
		}
		defer conn.Close(ctx)
		if _, err := conn.Exec(ctx, "LISTEN "+channel); err != nil {
			return err
		}
		for isSubscribed(); ; {
			n, err := conn.WaitForNotification(ctx)
			if err != nil {
				return err
			}
			retry(ctx, func() error { return handle(n.Payload) })
		}
	})
	select {
	case <-subscribed:
	case <-ctx.Done():
	}
}

// retry calls f until it succeeds, or ctx ends.
func retry(ctx context.Context, f func() error) error {
	for tick := time.Tick(5 * time.Millisecond); ; <-tick {
		if err := f(); err == nil || ctx.Err() != nil {
			return err
		}
	}
}

func TestWorkerOfAnotherCopyDoesTheJob(t *testing.T) {
	needSweep(t)
	postgres.need(t)
	url, jobs := postgres.expand(postgres.admin.address), "jobs_"+strings.ToLower(rand.Text())
	if err := postgres.admin.direct(t, postgres).(sqlClient).exec(t.Context(), `CREATE TABLE `+jobs+` (id text PRIMARY KEY, done bool)`); err != nil {
		t.Fatal(err)
	}
	insert := `INSERT INTO ` + jobs + ` VALUES ($1, false) ON CONFLICT DO NOTHING`
	enqueue := func(ctx context.Context, db *pgxpool.Pool, id string) error {
		_, err := db.Exec(ctx, `WITH job AS (`+insert+` RETURNING id) SELECT pg_notify($2, id) FROM job`, id, jobs)
		return err
	}
	isDone := func(ctx context.Context, db *pgxpool.Pool, id string, _ []error) error {
		return retry(ctx, func() error {
			var done bool
			if db.QueryRow(ctx, `SELECT done FROM `+jobs+` WHERE id = $1`, id).Scan(&done); !done {
				return errors.New("the job is lost")
			}
			return nil
		})
	}
	open := func(ctx context.Context, via func(string) string) (*pgxpool.Pool, error) {
		return startWorker(ctx, via(url), jobs)
	}
	only := explore.Only("lost-reply", "lost-request")
	t.Run("replicas", func(t *testing.T) {
		expect.Failure(t, "(?s)the job is lost.*had one copy", func(t testing.TB) { explore.InProcess(t, open).Exchanges(t, enqueue, isDone, only) })
	})
	t.Run("the copy for checks", func(t *testing.T) {
		carelessly := func(ctx context.Context, db *pgxpool.Pool, id string) error {
			_, err := db.Exec(ctx, insert, id)
			db.Exec(ctx, `SELECT pg_notify($2, $1)`, id, jobs)
			return err
		}
		expect.Failure(t, "(?s)the job is lost.*had one copy", func(t testing.TB) {
			explore.InProcess(t, open).Exchanges(t, carelessly, isDone, explore.Only("lost-request"))
		})
	})
	t.Run("each retries its own", func(t *testing.T) {
		wantGaps(t, "", func(t testing.TB) {
			explore.InProcess(t, open).Exchanges(t, enqueue, isDone, explore.Only("lost-request"))
		})
	})
	t.Run("a broadcast is not a job", func(t *testing.T) {
		listeners := explore.InProcess(t, func(ctx context.Context, via func(string) string) (*pgxpool.Pool, error) {
			listen(ctx, via(url), jobs, func(string) error { return nil })
			return pgxpool.New(ctx, via(url))
		})
		anything := func(ctx context.Context, _ *pgxpool.Pool, _ string, _ []error) error { return ctx.Err() }
		wantGaps(t, "", func(t testing.TB) { listeners.Exchanges(t, enqueue, anything, only) })
	})
	t.Run("one process", func(t *testing.T) {
		var pool *pgxpool.Pool
		one := explore.InProcess(t, func(ctx context.Context, via func(string) string) (_ *pgxpool.Pool, err error) {
			if pool == nil {
				pool, err = open(ctx, via)
			}
			return pool, err
		})
		expect.Failure(t, "the job is lost", func(t testing.TB) { one.Exchanges(t, enqueue, isDone, only) })
	})
}

func TestRetryOfAWriteThatMatchesNoRow(t *testing.T) {
	needSweep(t)
	request := func(ctx context.Context, c client, id string) error { return c.(sqlClient).exec(ctx, guarded, id) }
	read := func(ctx context.Context, c client, id string) error {
		_, err := c.(sqlClient).query(ctx, booked, id)
		return err
	}
	readAndTidy := func(ctx context.Context, c client, id string) error {
		return errors.Join(read(ctx, c, id), c.(sqlClient).exec(ctx, `DELETE FROM bookings WHERE id = $1`, "expired"))
	}
	for driver, s := range drivers {
		t.Run(driver, func(t *testing.T) {
			service, only := s.admin.service(t, s), explore.Only("lost-reply")
			wantGaps(t, "rows", func(t testing.TB) { service.Exchanges(t, request, bookedAtMostOnce, only) })
			wantGaps(t, "", func(t testing.TB) { service.Before(setToZero).Exchanges(t, request, countIs(1), only) })
			wantGaps(t, "", func(t testing.TB) { service.Exchanges(t, read, bookedAtMostOnce, only) })
			wantGaps(t, "", func(t testing.TB) { service.Exchanges(t, readAndTidy, bookedAtMostOnce, only) })
		})
	}
}

// Many a middleware writes to its user's row, whatever becomes of the request.
func TestWriteOfALoginIsNoEvidence(t *testing.T) {
	needSweep(t)
	for driver, s := range drivers {
		t.Run(driver, func(t *testing.T) {
			service, only := s.admin.service(t, s), explore.Only("lost-reply")
			user := rand.Text()[:12]
			if err := setToZero(t.Context(), s.admin.direct(t, s), user); err != nil {
				t.Fatal(err)
			}
			request := func(ctx context.Context, c client, id string) error {
				exec := c.(sqlClient).exec
				if err := exec(ctx, `UPDATE counters SET n = n + 1 WHERE id = $1`, user); err != nil {
					return err
				}
				return exec(ctx, guarded, id)
			}
			wantGaps(t, "rows", func(t testing.TB) { service.Exchanges(t, request, bookedAtMostOnce, only) })
			wantGaps(t, "conflict", func(t testing.TB) { service.Interleavings(t, request, request, bookedAtMostOnce) })

			withRow := service.Before(setToZero)
			wantGaps(t, "", func(t testing.TB) { withRow.Exchanges(t, request, countIs(1), only) })
			wantGaps(t, "", func(t testing.TB) { withRow.Interleavings(t, request, request, countIs(1)) })
		})
	}
}

// A trigger or a view may link two tables, so their names do not show that the requests cannot compete.
func TestRequestsWithoutACommonTable(t *testing.T) {
	needSweep(t)
	count := statement{sql: guarded}.run
	for driver, s := range drivers {
		t.Run(driver, func(t *testing.T) {
			service := s.admin.service(t, s).Before(setToZero)
			wantGaps(t, "", func(t testing.TB) { service.Interleavings(t, bookUnlessBooked, count, bookedAtMostOnce) })
		})
	}
}
