package stores

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// This file has a workload that only adds keys, and so fits logs too. It goes on after an error.

// valueOf returns the value of a key such as "3-10", whose second number is its size.
func valueOf(key string) []byte {
	var i, size uint64
	fmt.Sscanf(key, "%d-%d", &i, &size)
	value := []byte(key + "=")
	for r := rand.New(rand.NewPCG(i, size)); len(value) < int(size); {
		value = append(value, 'a'+byte(r.IntN(26)))
	}
	return value
}

func add[S store](ctx context.Context, sizes ...int) (none struct{}, _ error) {
	db, err := (*new(S)).open(dist.Self(ctx).Dir())
	if err != nil {
		return none, err
	}
	for i := range 12 {
		if key := fmt.Sprint(i, "-", sizes[i%len(sizes)]); db.Put([]byte(key), valueOf(key)) == nil {
			explore.Ack(ctx, key)
		}
	}
	return none, db.Close()
}

func addShort[S store](ctx context.Context, _ struct{}) (struct{}, error) { return add[S](ctx, 10) }

func addVaried[S store](ctx context.Context, _ struct{}) (struct{}, error) {
	return add[S](ctx, 10, 300, 5000)
}

// reread reads, writes, reopens and reads again.
func reread[S store](ctx context.Context, acked []string) (none struct{}, _ error) {
	for _, next := range []string{"98-10", "99-10"} {
		db, err := (*new(S)).open(dist.Self(ctx).Dir())
		if err != nil {
			return none, fmt.Errorf("open: %w", err)
		}
		for _, key := range acked {
			if got, err := db.Get([]byte(key)); !bytes.Equal(got, valueOf(key)) {
				return none, fmt.Errorf("%s is lost: %v", key, err)
			}
		}
		if err := errors.Join(db.Put([]byte(next), valueOf(next)), db.Close()); err != nil {
			return none, err
		}
		explore.Ack(ctx, next)
		acked = append(acked, next)
	}
	return none, nil
}

// logOf makes a store of a log's records, which begin with their keys.
func logOf(records [][]byte, write func([]byte) error, close func() error) kv {
	return kv{
		Put: func(_, value []byte) error { return write(value) },
		Get: func(key []byte) ([]byte, error) {
			for _, r := range records {
				if k, _, _ := bytes.Cut(r, []byte("=")); bytes.Equal(k, key) {
					return r, nil
				}
			}
			return nil, nil
		},
		Close: close,
	}
}

// After a failed sync of its meta page, bbolt reuses pages that the meta page on the disk still refers to.
//
//dist:nodes=1
func TestErrorsOfBolt(t *testing.T) {
	finds := expect(t, finding{"power", "", both}, finding{"kill", "", neither})
	explore.DiskErrors(finds, dist.Require(t).Node(0), addVaried[boltStore], reread[boltStore])
}

//dist:nodes=1
func TestErrorsOfPebble(t *testing.T) {
	explore.DiskErrors(t, dist.Require(t).Node(0), addVaried[pebbleStore], reread[pebbleStore])
}

// After a failed sync, the next process recovers that transaction from the page cache, and appends behind the hole.
//
//dist:nodes=1
func TestErrorsOfSQLiteWAL(t *testing.T) {
	finds := expect(t, finding{"power", "is lost", both}, finding{"kill", "", neither})
	explore.DiskErrors(finds, dist.Require(t).Node(0), addVaried[sqliteWAL], reread[sqliteWAL])
}

//dist:nodes=1
func TestErrorsOfSQLiteJournal(t *testing.T) {
	explore.DiskErrors(t, dist.Require(t).Node(0), addVaried[sqliteJournal], reread[sqliteJournal])
}

// After a failed sync, the next process appends behind the page that was dropped.
//
//dist:nodes=1
func TestErrorsOfEtcd(t *testing.T) {
	finds := expect(t, finding{"recovery", "", both}, finding{"power", "", neither}, finding{"kill", "", neither})
	explore.DiskErrors(finds, dist.Require(t).Node(0), addVaried[etcdLog], reread[etcdLog])
}
