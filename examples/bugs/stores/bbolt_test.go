package stores

import (
	"bytes"
	"errors"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

type boltStore struct{}

func (boltStore) open(dir string) (kv, error) {
	db, err := bbolt.Open(filepath.Join(dir, "db"), 0o600, nil)
	update := func(f func(*bbolt.Bucket) error) error {
		return db.Update(func(tx *bbolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte("b"))
			if err != nil {
				return err
			}
			return f(b)
		})
	}
	return kv{
		Put:    func(key, value []byte) error { return update(func(b *bbolt.Bucket) error { return b.Put(key, value) }) },
		Delete: func(key []byte) error { return update(func(b *bbolt.Bucket) error { return b.Delete(key) }) },
		Get: func(key []byte) (value []byte, err error) {
			err = update(func(b *bbolt.Bucket) (err error) {
				for problem := range b.Tx().Check() {
					err = errors.Join(err, problem)
				}
				value = bytes.Clone(b.Get(key))
				return err
			})
			return value, err
		},
		Compact: func() error { return nil },
		Close:   db.Close,
	}, err
}

//dist:nodes=1
func TestBbolt(t *testing.T) {
	explore.Crashes(t, dist.Require(t).Node(0), fill[boltStore], verify[boltStore])
}
