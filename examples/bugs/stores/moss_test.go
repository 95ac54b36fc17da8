package stores

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/couchbase/moss"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

type mossStore struct{}

func (mossStore) open(dir string) (kv, error) {
	db, err := moss.OpenStore(dir, moss.StoreOptions{})
	if err != nil {
		return kv{}, err
	}
	return kv{
		Put: func(key, value []byte) error { return persist(db, key, value) },
		Get: func(key []byte) ([]byte, error) {
			snapshot, err := db.Snapshot()
			if err != nil {
				return nil, err
			}
			defer snapshot.Close()
			return snapshot.Get(key, moss.ReadOptions{})
		},
		Close: db.Close,
	}, nil
}

// persist writes one key and syncs it. A collection that is attached to the store would do so in the background.
func persist(db *moss.Store, key, value []byte) error {
	changes, err := moss.NewCollection(moss.CollectionOptions{})
	if err != nil {
		return err
	}
	batch, err := changes.NewBatch(0, 0)
	if err != nil {
		return err
	}
	if err := errors.Join(batch.Set(key, value), changes.ExecuteBatch(batch, moss.WriteOptions{})); err != nil {
		return err
	}
	snapshot, err := changes.Snapshot()
	if err != nil {
		return err
	}
	defer snapshot.Close()
	persisted, err := db.Persist(snapshot, moss.StorePersistOptions{})
	if err != nil {
		return err
	}
	return persisted.Close()
}

// paddedMoss is the control: it makes the file end with a whole page before moss looks for a footer.
type paddedMoss struct{}

func (paddedMoss) open(dir string) (kv, error) {
	name := filepath.Join(dir, mossFile)
	if info, err := os.Stat(name); err == nil {
		const footerHeader = 20 // a page with fewer bytes is cut off, and any other is filled
		page := int64(moss.StorePageSize)
		if err := os.Truncate(name, (info.Size()+page-footerHeader)/page*page); err != nil {
			return kv{}, err
		}
	}
	return mossStore{}.open(dir)
}

const (
	mossFile    = "data-0000000000000001.moss"
	mossSymptom = "could not open/parse any file"
)

// moss gives up its search for the last footer if a read reaches the end of the file, as in a page of a few bytes. The sweeps start
// from a store with data, because a crash before the first footer has the same symptom.
//
//dist:nodes=2
func TestMoss(t *testing.T) {
	c := dist.Require(t)
	for _, n := range c.Nodes() {
		create[mossStore](t, n.Dir())
	}
	explore.Crashes(expect(t, finding{"kill", mossSymptom, both}), c.Node(0), addShort[mossStore], reread[mossStore])
	explore.Crashes(t, c.Node(1), addShort[paddedMoss], reread[paddedMoss])
}

func TestMossWithoutDist(t *testing.T) {
	confirm[mossStore, paddedMoss](t, mossFile, mossSymptom, func(size int) []byte {
		const indexEntry = 16 // the next segment begins with one, on a new page
		return make([]byte, moss.StorePageSize-size%moss.StorePageSize+indexEntry)
	})
}
