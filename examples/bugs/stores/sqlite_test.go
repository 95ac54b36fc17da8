package stores

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// sqlite runs SQLite's shell for each statement. Only Compact checkpoints the WAL.
func sqlite(dir, pragmas string) (kv, error) {
	run := func(format string, args ...any) ([]byte, error) {
		out, err := exec.Command("sqlite3", "-batch", "-bail", filepath.Join(dir, "db"),
			".output /dev/null", ".dbconfig no_ckpt_on_close on", pragmas, ".output", fmt.Sprintf(format, args...)).CombinedOutput()
		if err != nil {
			return nil, fmt.Errorf("%w: %s", err, out)
		}
		return bytes.TrimSpace(out), nil
	}
	do := func(format string, args ...any) error { _, err := run(format, args...); return err }
	out, err := run("CREATE TABLE IF NOT EXISTS kv (k PRIMARY KEY, v); PRAGMA integrity_check")
	if err == nil && string(out) != "ok" {
		err = fmt.Errorf("integrity_check: %s", out)
	}
	return kv{
		Put:     func(key, value []byte) error { return do("REPLACE INTO kv VALUES ('%s', '%s')", key, value) },
		Delete:  func(key []byte) error { return do("DELETE FROM kv WHERE k = '%s'", key) },
		Get:     func(key []byte) ([]byte, error) { return run("SELECT v FROM kv WHERE k = '%s'", key) },
		Compact: func() error { return do("VACUUM; PRAGMA wal_checkpoint(TRUNCATE)") },
		Close:   func() error { return nil },
	}, err
}

type sqliteWAL struct{}
type sqliteJournal struct{}

func (sqliteWAL) open(dir string) (kv, error) {
	return sqlite(dir, "PRAGMA synchronous=FULL; PRAGMA journal_mode=WAL")
}
func (sqliteJournal) open(dir string) (kv, error) { return sqlite(dir, "PRAGMA synchronous=EXTRA") }

//dist:nodes=1
func TestSQLiteWAL(t *testing.T) {
	explore.Crashes(t, dist.Require(t).Node(0), fill[sqliteWAL], verify[sqliteWAL])
}

//dist:nodes=1
func TestSQLiteJournal(t *testing.T) {
	explore.Crashes(t, dist.Require(t).Node(0), fill[sqliteJournal], verify[sqliteJournal])
}
