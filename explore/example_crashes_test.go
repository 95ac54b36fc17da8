package explore_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// saveKeys is the workload. It has a bug: it acknowledges files that it has not synced.
func saveKeys(ctx context.Context, _ struct{}) (struct{}, error) {
	for _, key := range []string{"a", "b"} {
		if err := os.WriteFile(filepath.Join(dist.Self(ctx).Dir(), key), []byte(key), 0o600); err != nil {
			return struct{}{}, err
		}
		explore.Ack(ctx, key)
	}
	return struct{}{}, nil
}

// checkKeys runs on each state that a crash can leave, with the keys acknowledged before the crash.
func checkKeys(ctx context.Context, acked []string) (struct{}, error) {
	for _, key := range acked {
		if data, err := os.ReadFile(filepath.Join(dist.Self(ctx).Dir(), key)); string(data) != key {
			return struct{}{}, fmt.Errorf("lost %s: read %q, %v", key, data, err)
		}
	}
	return struct{}{}, nil
}

func ExampleCrashes() {
	var (
		t *testing.T
		n *dist.Node // dist.Require(t).Node(0), in a test with //dist:nodes=1
	)
	explore.Crashes(t, n, saveKeys, checkKeys)
}
