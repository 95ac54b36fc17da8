package stores

import (
	"errors"
	"testing"

	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/opt"
	"github.com/syndtr/goleveldb/leveldb/util"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

type levelStore struct{}

func (levelStore) open(dir string) (kv, error) {
	db, err := leveldb.OpenFile(dir, &opt.Options{WriteBuffer: 2048, Compression: opt.NoCompression})
	sync := &opt.WriteOptions{Sync: true}
	return kv{
		Put:    func(key, value []byte) error { return db.Put(key, value, sync) },
		Delete: func(key []byte) error { return db.Delete(key, sync) },
		Get: func(key []byte) ([]byte, error) {
			value, err := db.Get(key, nil)
			if errors.Is(err, leveldb.ErrNotFound) {
				return nil, nil
			}
			return value, err
		},
		Compact: func() error { return db.CompactRange(util.Range{}) },
		Close:   db.Close,
	}, err
}

//dist:nodes=1
func TestGoleveldb335(t *testing.T) {
	finds := expect(t,
		finding{"power", "manifest corrupted", pinned},
		finding{"kill", "open: ", both})
	explore.Crashes(finds, dist.Require(t).Node(0), fill[levelStore], verify[levelStore])
}
