package stores

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/tidwall/buntdb"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// buntStore writes each value under two keys, in one transaction. A delete writes "".
type buntStore struct{}

func (buntStore) open(dir string) (kv, error) {
	db, err := buntdb.Open(filepath.Join(dir, "db"))
	if err != nil {
		return kv{}, err
	}
	put := func(key, value []byte) error {
		return db.Update(func(tx *buntdb.Tx) error {
			_, _, a := tx.Set("a/"+string(key), string(value), nil)
			_, _, b := tx.Set("b/"+string(key), string(value), nil)
			return errors.Join(a, b)
		})
	}
	get := func(key []byte) (value []byte, err error) {
		err = db.View(func(tx *buntdb.Tx) error {
			a, _ := tx.Get("a/" + string(key)) // the only error is ErrNotFound
			if b, _ := tx.Get("b/" + string(key)); a != b {
				return errors.New("half a transaction")
			}
			value = []byte(a)
			return nil
		})
		return value, err
	}
	return kv{Put: put, Delete: func(key []byte) error { return put(key, nil) }, Get: get, Compact: db.Shrink, Close: db.Close},
		db.SetConfig(buntdb.Config{SyncPolicy: buntdb.Always, AutoShrinkDisabled: true})
}

//dist:nodes=1
func TestBuntdb(t *testing.T) {
	finds := expect(t,
		finding{"torn", "half a transaction", both},
		finding{"names", "the store is empty", other})
	explore.Crashes(finds, dist.Require(t).Node(0), fill[buntStore], verify[buntStore])
}
