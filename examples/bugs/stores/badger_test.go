package stores

import (
	"cmp"
	"errors"
	"testing"

	"github.com/dgraph-io/badger/v4"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

type badgerStore struct{}

func (badgerStore) open(dir string) (kv, error) {
	db, err := badger.Open(badger.DefaultOptions(dir).WithLoggingLevel(badger.ERROR).
		WithMemTableSize(1 << 20).WithValueThreshold(1 << 10).WithValueLogFileSize(1 << 20).WithBlockCacheSize(1 << 20))
	update := func(f func(*badger.Txn) error) error { return cmp.Or(db.Update(f), db.Sync()) }
	return kv{
		Put:    func(key, value []byte) error { return update(func(tx *badger.Txn) error { return tx.Set(key, value) }) },
		Delete: func(key []byte) error { return update(func(tx *badger.Txn) error { return tx.Delete(key) }) },
		Get: func(key []byte) ([]byte, error) {
			tx := db.NewTransaction(false)
			defer tx.Discard()
			item, err := tx.Get(key)
			if errors.Is(err, badger.ErrKeyNotFound) {
				return nil, nil
			} else if err != nil {
				return nil, err
			}
			return item.ValueCopy(nil)
		},
		Compact: func() error { return db.Flatten(1) },
		Close:   db.Close,
	}, err
}

// persistentBadger retries Open, which fails once for each empty file (#2207), to find the bugs that this failure hides.
type persistentBadger struct{}

func (persistentBadger) open(dir string) (db kv, err error) {
	for range 3 { // a .mem file, a .vlog file
		if db, err = (badgerStore{}).open(dir); err == nil {
			break
		}
	}
	return db, err
}

//dist:nodes=1
func TestBadger2207(t *testing.T) {
	finds := expect(t, finding{"kill", "Create a new file", both})
	explore.Crashes(finds, dist.Require(t).Node(0), fill[badgerStore], verify[badgerStore])
}

//dist:nodes=1
func TestBadger1847(t *testing.T) {
	finds := expect(t, finding{"power", "writes are lost", other})
	explore.Crashes(finds, dist.Require(t).Node(0), fill[persistentBadger], verify[persistentBadger])
}
