package stores

import (
	"bytes"
	"testing"

	"github.com/akrylysov/pogreb"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

type pogrebStore struct{}

func (pogrebStore) open(dir string) (kv, error) {
	db, err := pogreb.Open(dir, &pogreb.Options{BackgroundSyncInterval: -1}) // sync each write
	return kv{Put: db.Put, Delete: db.Delete, Get: db.Get, Close: db.Close,
		Compact: func() error { _, err := db.Compact(); return err }}, err
}

// largePogreb has values of 3.2 MB, since pogreb compacts only segments of 32 MiB.
type largePogreb struct{}

func (largePogreb) open(dir string) (kv, error) {
	const padding = 3_200_000
	db, err := pogrebStore{}.open(dir)
	large := db
	large.Put = func(key, value []byte) error {
		return db.Put(key, append(bytes.Repeat([]byte("."), padding), value...))
	}
	large.Get = func(key []byte) ([]byte, error) {
		value, err := db.Get(key)
		return bytes.TrimLeft(value, "."), err
	}
	return large, err
}

//dist:nodes=1
func TestPogreb(t *testing.T) {
	finds := expect(t, finding{"names", "the store is empty", both})
	explore.Crashes(finds, dist.Require(t).Node(0), fill[pogrebStore], verify[pogrebStore])
}

//dist:nodes=1
func TestPogrebCompaction(t *testing.T) {
	finds := expect(t, finding{"names", "the store is empty", both})
	explore.Crashes(finds, dist.Require(t).Node(0), fill[largePogreb], verify[largePogreb])
}
