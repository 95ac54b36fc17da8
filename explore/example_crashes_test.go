package explore_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// saveKeys is the workload. It acknowledges each key that the store claims to have made durable.
func saveKeys(ctx context.Context, _ struct{}) (struct{}, error) {
	for _, key := range []string{"a", "b"} {
		if err := saveFile(dist.Self(ctx).Dir(), key, valueOf(key)); err != nil { // your store
			return struct{}{}, err
		}
		explore.Ack(ctx, key)
	}
	return struct{}{}, nil
}

// checkKeys runs on each state that a crash can leave, with the keys acknowledged before the crash.
func checkKeys(ctx context.Context, acked []string) (struct{}, error) {
	for _, key := range acked {
		data, err := os.ReadFile(filepath.Join(dist.Self(ctx).Dir(), key))
		if string(data) != valueOf(key) {
			return struct{}{}, fmt.Errorf("lost %s: read %d bytes, %v", key, len(data), err)
		}
	}
	return struct{}{}, nil
}

// valueOf returns a value that is longer than a sector, so that a crash can tear it.
func valueOf(key string) string { return strings.Repeat(key, 1000) }

// Check that a store keeps what it has acknowledged, wherever it crashes.
//
// This is the body of a test with:
//
//	//dist:nodes=1
func ExampleCrashes() {
	t, c := exampleT, exampleCluster // in your test: c := dist.Require(t)

	explore.Crashes(t, c.Node(0), saveKeys, checkKeys)
}
