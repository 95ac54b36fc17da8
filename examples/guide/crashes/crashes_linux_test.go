// Package crashes is the example of docs/reference/crashes.md.
package crashes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//go:generate go tool distgen

// valueOf returns a value that is longer than a sector, so that its write can be torn.
func valueOf(key string) string { return strings.Repeat(key, 600) }

func fill(ctx context.Context, _ struct{}) (struct{}, error) {
	db := store(dist.Self(ctx).Dir())
	for _, key := range []string{"a", "b", "c"} {
		if err := db.Put(key, valueOf(key)); err != nil {
			return struct{}{}, err
		}
		explore.Ack(ctx, key)
	}
	return struct{}{}, nil
}

func verify(ctx context.Context, acked []string) (struct{}, error) {
	db := store(dist.Self(ctx).Dir())
	for _, key := range acked {
		if got, err := db.Get(key); got != valueOf(key) {
			return struct{}{}, fmt.Errorf("key %s has %d bytes: %v", key, len(got), err)
		}
	}
	return struct{}{}, nil
}

//dist:nodes=1
func TestCrashes(t *testing.T) { explore.Crashes(t, dist.Require(t).Node(0), fill, verify) }

// A store is a directory with a file for each key.
type store string

func (s store) Get(key string) (string, error) {
	value, err := os.ReadFile(filepath.Join(string(s), key))
	return string(value), err
}

func (s store) Put(key, value string) error {
	f, err := os.Create(filepath.Join(string(s), "new"))
	if err != nil {
		return err
	}
	_, err = f.WriteString(value)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), filepath.Join(string(s), key)); err != nil {
		return err
	}
	dir, err := os.Open(string(s))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
