package stores

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

type pebbleStore struct{}

func (pebbleStore) open(dir string) (kv, error) {
	db, err := pebble.Open(dir, &pebble.Options{MemTableSize: 64 << 10})
	return kv{
		Put:    func(key, value []byte) error { return db.Set(key, value, pebble.Sync) },
		Delete: func(key []byte) error { return db.Delete(key, pebble.Sync) },
		Get: func(key []byte) ([]byte, error) {
			value, closer, err := db.Get(key)
			if errors.Is(err, pebble.ErrNotFound) {
				return nil, nil
			} else if err != nil {
				return nil, err
			}
			defer closer.Close()
			return bytes.Clone(value), nil
		},
		Compact: func() error { return db.Compact(context.Background(), []byte("a"), []byte("z"), false) },
		Close:   db.Close,
	}, err
}

//dist:nodes=1
func TestPebble(t *testing.T) {
	explore.Crashes(t, dist.Require(t).Node(0), fill[pebbleStore], verify[pebbleStore])
}
