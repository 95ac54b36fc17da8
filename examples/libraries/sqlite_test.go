package libraries

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	_ "modernc.org/sqlite"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//dist:nodes=1 ports=http simulate
func TestSQLiteJournal(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serveSQLiteJournal)
		checkStore(t, c, dialHTTP)
	})
}

//dist:nodes=1 ports=http simulate
func TestSQLiteWAL(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serveSQLiteWAL)
		checkStore(t, c, dialHTTP)
	})
}

func serveSQLiteJournal(ctx context.Context) error { return serveSQLite(ctx, "DELETE") }
func serveSQLiteWAL(ctx context.Context) error     { return serveSQLite(ctx, "WAL") }

func serveSQLite(ctx context.Context, journalMode string) error {
	dir := dist.Self(ctx).Dir()
	db, err := sql.Open("sqlite", dir+"/db?_pragma=journal_mode("+journalMode+")"+
		"&_pragma=synchronous(EXTRA)&_pragma=busy_timeout(1000)&_pragma=mmap_size(1000000)&_pragma=wal_autocheckpoint(20)")
	if err != nil {
		return err
	}
	// A kill may have left a commit that is visible and not durable. Another write makes it so.
	const setUp = `CREATE TABLE IF NOT EXISTS kv (key TEXT PRIMARY KEY, value TEXT); REPLACE INTO kv VALUES ('start', random())`
	if _, err := db.Exec(setUp); err != nil {
		return err
	}
	var integrity string
	if err := db.QueryRow("PRAGMA integrity_check").Scan(&integrity); err != nil {
		return err
	}
	if integrity != "ok" {
		return errors.New(integrity)
	}
	return serveHTTP(ctx, storeHandler(sqlStore{db}))
}

type sqlStore struct{ db *sql.DB }

func (s sqlStore) Get(ctx context.Context, key string) (value string, err error) {
	err = s.db.QueryRowContext(ctx, "SELECT value FROM kv WHERE key = ?", key).Scan(&value)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	return value, err
}

func (s sqlStore) Put(ctx context.Context, key, value string) error {
	_, err := s.db.ExecContext(ctx, "REPLACE INTO kv VALUES (?, ?)", key, value)
	return err
}
