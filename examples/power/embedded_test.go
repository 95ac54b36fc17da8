package power

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/dgraph-io/badger/v4"
	"go.etcd.io/bbolt"

	"github.com/distkit/dist"
)

// A store is a database within a node.
type store interface {
	// put writes several values at once, and returns when they are durable.
	put(values map[string][]byte) error
	get(key string) ([]byte, error) // nil if there is none
}

// there is this node's store.
var there store

// embedded is a database that runs on a node of the test binary.
func embedded(kind string) database {
	return database{
		open: func(ctx context.Context, n *dist.Node) error {
			_, err := dist.Call(ctx, n, open, kind)
			return err
		},
		put: func(ctx context.Context, n *dist.Node, e entry) error {
			_, err := dist.Call(ctx, n, put, e)
			return err
		},
		last: func(ctx context.Context, n *dist.Node, client int) (int, error) {
			return dist.Call(ctx, n, last, client)
		},
	}
}

func open(ctx context.Context, kind string) (_ struct{}, err error) {
	name := filepath.Join(dist.Self(ctx).Dir(), kind)
	there, err = map[string]func(string) (store, error){
		"bolt": openBolt, "pebble": openPebble, "badger": openBadger, "sqlite": openSQLite,
	}[kind](name)
	return struct{}{}, err
}

func lastKey(client int) string { return fmt.Sprintf("last/%d", client) }
func slotKey(e entry) string    { return fmt.Sprintf("slot/%d/%d", e.Client, e.N%slots) }

func put(_ context.Context, e entry) (struct{}, error) {
	return struct{}{}, there.put(map[string][]byte{
		lastKey(e.Client): binary.BigEndian.AppendUint64(nil, uint64(e.N)),
		slotKey(e):        e.text(),
	})
}

func last(_ context.Context, client int) (int, error) {
	b, err := there.get(lastKey(client))
	if err != nil || b == nil {
		return 0, err
	}
	n := int(binary.BigEndian.Uint64(b))
	for i := max(1, n-slots+1); i <= n; i++ {
		e := entry{client, i}
		if text, err := there.get(slotKey(e)); err != nil || !bytes.Equal(text, e.text()) {
			return n, fmt.Errorf("%+v has %.20q instead of %.20q (%v)", e, text, e.text(), err)
		}
	}
	return n, nil
}

type boltStore struct{ *bbolt.DB }

var bucket = []byte("b")

func openBolt(name string) (store, error) {
	// After a kill, bbolt builds on a commit that may not be synced: see examples/bugs/README.md.
	if f, err := os.OpenFile(name, os.O_RDWR, 0); err == nil {
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return nil, err
		}
	}
	db, err := bbolt.Open(name, 0o600, &bbolt.Options{Timeout: 10 * time.Second})
	if err != nil {
		return nil, err
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		_, err := tx.CreateBucketIfNotExists(bucket)
		for wrong := range tx.Check() {
			err = errors.Join(err, wrong)
		}
		return err
	})
	return boltStore{db}, err
}

func (s boltStore) put(values map[string][]byte) error {
	return s.Update(func(tx *bbolt.Tx) (err error) {
		for k, v := range values {
			err = errors.Join(err, tx.Bucket(bucket).Put([]byte(k), v))
		}
		return err
	})
}

func (s boltStore) get(key string) (v []byte, err error) {
	err = s.View(func(tx *bbolt.Tx) error {
		v = bytes.Clone(tx.Bucket(bucket).Get([]byte(key)))
		return nil
	})
	return v, err
}

type pebbleStore struct{ *pebble.DB }

func openPebble(name string) (store, error) {
	// Small, so that it has to write its tables, and to compact them.
	db, err := pebble.Open(name, &pebble.Options{MemTableSize: 64 << 10, Logger: quiet{}})
	return pebbleStore{db}, err
}

func (s pebbleStore) put(values map[string][]byte) error {
	b := s.NewBatch()
	for k, v := range values {
		if err := b.Set([]byte(k), v, nil); err != nil {
			return err
		}
	}
	return b.Commit(pebble.Sync)
}

func (s pebbleStore) get(key string) ([]byte, error) {
	v, closer, err := s.Get([]byte(key))
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer closer.Close()
	return bytes.Clone(v), nil
}

type quiet struct{}

func (quiet) Infof(string, ...any)           {}
func (quiet) Errorf(format string, a ...any) { fmt.Printf(format+"\n", a...) }
func (quiet) Fatalf(format string, a ...any) { panic(fmt.Sprintf(format, a...)) }

type badgerStore struct{ *badger.DB }

func openBadger(name string) (store, error) {
	o := badger.DefaultOptions(name).WithSyncWrites(true).WithLoggingLevel(badger.ERROR).
		WithMemTableSize(1 << 20).WithValueThreshold(1 << 10).WithValueLogFileSize(1 << 20)
	db, err := badger.Open(o)
	return badgerStore{db}, err
}

func (s badgerStore) put(values map[string][]byte) error {
	return s.Update(func(tx *badger.Txn) (err error) {
		for k, v := range values {
			err = errors.Join(err, tx.Set([]byte(k), v))
		}
		return err
	})
}

func (s badgerStore) get(key string) (v []byte, err error) {
	err = s.View(func(tx *badger.Txn) error {
		item, err := tx.Get([]byte(key))
		if err != nil {
			return err
		}
		v, err = item.ValueCopy(nil)
		return err
	})
	if errors.Is(err, badger.ErrKeyNotFound) {
		return nil, nil
	}
	return v, err
}

// An sqliteStore is SQLite's own shell.
type sqliteStore struct{ *shell }

func openSQLite(name string) (store, error) {
	s, err := newShell(exec.Command("sqlite3", "-batch", "-bail", name))
	if err != nil {
		return nil, err
	}
	got, err := s.ask("PRAGMA busy_timeout=10000; PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL; PRAGMA wal_autocheckpoint=50; " +
		"CREATE TABLE IF NOT EXISTS kv (k TEXT PRIMARY KEY, v BLOB); PRAGMA integrity_check;")
	if err == nil && !strings.HasSuffix(got, "\nok") {
		err = fmt.Errorf("integrity_check: %s", got)
	}
	return sqliteStore{s}, err
}

func (s sqliteStore) put(values map[string][]byte) error {
	text := "BEGIN; "
	for k, v := range values {
		text += fmt.Sprintf("INSERT OR REPLACE INTO kv VALUES ('%s', x'%x'); ", k, v)
	}
	_, err := s.ask(text + "COMMIT;")
	return err
}

func (s sqliteStore) get(key string) ([]byte, error) {
	text, err := s.ask("SELECT quote(v) FROM kv WHERE k = '" + key + "';")
	if err != nil || text == "" {
		return nil, err
	}
	var v []byte
	_, err = fmt.Sscanf(strings.ToLower(text), "x'%x'", &v)
	if err != nil {
		err = fmt.Errorf("%s: %w", strconv.Quote(text), err)
	}
	return v, err
}
