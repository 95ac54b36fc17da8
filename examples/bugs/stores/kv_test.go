package stores

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// A kv is an open store. Put and Delete return once the change is durable.
type kv struct {
	Put     func(key, value []byte) error
	Delete  func(key []byte) error
	Get     func(key []byte) ([]byte, error) // empty if absent
	Compact func() error
	Close   func() error
}

// A store is a type, so that fill[S] and verify[S] are node functions.
type store interface {
	open(dir string) (kv, error)
}

const steps, keys = 24, 5

// step returns the key of a step, and its new value: none for a delete.
func step(i int) (key, value []byte) {
	if key = []byte("k" + strconv.Itoa(i%keys)); i%7 == 6 {
		return key, nil
	}
	return key, bytes.Repeat(fmt.Appendf(nil, "%03d", i), 100)
}

func fill[S store](ctx context.Context, _ struct{}) (_ struct{}, err error) {
	open := func() (kv, error) { return (*new(S)).open(dist.Self(ctx).Dir()) }
	db, err := open()
	for i := 0; i < steps && err == nil; i++ {
		if key, value := step(i); value == nil {
			err = db.Delete(key)
		} else {
			err = db.Put(key, value)
		}
		if err != nil {
			break
		}
		explore.Ack(ctx, strconv.Itoa(i))
		switch i {
		case 11, 19:
			err = db.Compact()
		case 15:
			if err = db.Close(); err == nil {
				db, err = open()
			}
		}
	}
	if err == nil {
		err = db.Close()
	}
	return struct{}{}, err
}

// verify accepts the acknowledged steps, with or without the one that was in flight.
func verify[S store](ctx context.Context, acked []string) (struct{}, error) {
	db, err := (*new(S)).open(dist.Self(ctx).Dir())
	if err != nil {
		return struct{}{}, fmt.Errorf("open: %w", err)
	}
	got := map[string]string{}
	for i := range keys {
		key, _ := step(i)
		value, err := db.Get(key)
		if err != nil {
			return struct{}{}, fmt.Errorf("get: %w", err)
		}
		if len(value) > 0 {
			got[string(key)] = string(value)
		}
	}
	switch {
	case maps.Equal(got, after(len(acked))), maps.Equal(got, after(len(acked)+1)):
		return struct{}{}, db.Close()
	case len(got) == 0:
		return struct{}{}, errors.New("the store is empty")
	}
	return struct{}{}, errors.New("acknowledged writes are lost")
}

// after returns the contents after n steps.
func after(n int) map[string]string {
	contents := map[string]string{}
	for i := range min(n, steps) {
		if key, value := step(i); value == nil {
			delete(contents, string(key))
		} else {
			contents[string(key)] = string(value)
		}
	}
	return contents
}
