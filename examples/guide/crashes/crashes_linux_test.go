// Package crashes is the example of docs/storage.md.
package crashes

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//go:generate go tool distgen

// valueOf returns from 10 to 5,000 bytes: some bugs need a record that spans sectors or pages.
func valueOf(key string) string { return strings.Repeat(key, []int{10, 600, 5000}[key[0]%3]) }

func fill(ctx context.Context, _ struct{}) (none struct{}, _ error) {
	db, err := open(dist.Self(ctx).Dir())
	if err != nil {
		return none, err
	}
	defer db.Close()
	for _, key := range []string{"a", "b", "c", "d"} {
		if db.Put(key, valueOf(key)) == nil { // go on after an error, as an application would
			explore.Ack(ctx, key)
		}
	}
	return none, nil
}

func verify(ctx context.Context, acked []string) (none struct{}, _ error) {
	for _, next := range []string{"x", "y"} { // read, write, reopen, and read again
		db, err := open(dist.Self(ctx).Dir())
		if err != nil {
			return none, err
		}
		for _, key := range acked {
			if db.Get(key) != valueOf(key) {
				return none, fmt.Errorf("key %s is lost", key)
			}
		}
		for _, key := range []string{"a", "b", "c", "d", "x", "y"} { // a write in flight is absent or whole
			if got := db.Get(key); got != "" && got != valueOf(key) {
				return none, fmt.Errorf("key %s is damaged", key)
			}
		}
		if err := db.Put(next, valueOf(next)); err != nil {
			return none, err
		}
		explore.Ack(ctx, next) // it has to survive a second crash
		acked = append(acked, next)
		if err := db.Close(); err != nil {
			return none, err
		}
	}
	return none, nil
}

//dist:nodes=1
func TestCrashes(t *testing.T) { explore.Crashes(t, dist.Require(t).Node(0), fill, verify) }

//dist:nodes=1
func TestDiskErrors(t *testing.T) { explore.DiskErrors(t, dist.Require(t).Node(0), fill, verify) }
