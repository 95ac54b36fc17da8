package stores

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/nutsdb/nutsdb"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

type nutsStore struct{}

func (nutsStore) open(dir string) (kv, error) {
	const bucket = "b"
	db, err := nutsdb.Open(nutsdb.DefaultOptions, nutsdb.WithDir(dir), nutsdb.WithSegmentSize(1<<20))
	if err != nil {
		return kv{}, err
	}
	err = db.Update(func(tx *nutsdb.Tx) error {
		if tx.ExistBucket(nutsdb.DataStructureBTree, bucket) {
			return nil
		}
		return tx.NewKVBucket(bucket)
	})
	// nutsdb does not sync its buckets, and their loss would hide any other.
	if f, missing := os.Open(filepath.Join(dir, "bucket.Meta")); missing == nil {
		err = errors.Join(err, f.Sync(), f.Close())
	}
	return kv{
		Put: func(key, value []byte) error {
			return db.Update(func(tx *nutsdb.Tx) error { return tx.Put(bucket, key, value, nutsdb.Persistent) })
		},
		Get: func(key []byte) (value []byte, err error) {
			err = db.View(func(tx *nutsdb.Tx) (err error) {
				value, err = tx.Get(bucket, key)
				return err
			})
			return value, err
		},
		Close: db.Close,
	}, err
}

//dist:nodes=1
func TestErrorsOfNutsdb(t *testing.T) {
	explore.DiskErrors(expect(t, finding{"power", "is lost", both}), dist.Require(t).Node(0), addVaried[nutsStore], reread[nutsStore], explore.Only("eio"))
}
