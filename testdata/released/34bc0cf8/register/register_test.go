// Package register is a search as a user wrote it for the third release, with the plan that it saved.
package register

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// store keeps a value in the node's directory if it is durable, and otherwise in its process.
func store(ctx context.Context, durable bool) (struct{}, error) {
	if durable {
		return struct{}{}, os.WriteFile(filepath.Join(dist.Self(ctx).Dir(), "value"), nil, 0o600)
	}
	return struct{}{}, os.Setenv("VALUE", "stored")
}

func stored(ctx context.Context, _ struct{}) (bool, error) {
	_, err := os.Stat(filepath.Join(dist.Self(ctx).Dir(), "value"))
	return err == nil || os.Getenv("VALUE") != "", nil
}

//dist:nodes=1
func TestKeeps(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		durable := explore.Choose(t, "disk", "memory") == "disk" || os.Getenv("FIXED") != ""
		c := dist.Require(t)
		if _, err := dist.Call(t.Context(), c.Node(0), store, durable); err != nil {
			t.Fatal(err)
		}
		t.Faults(c, explore.Only("kill", "pause"), explore.Started(func(context.Context, *dist.Node) error { return nil }))
		if ok, err := dist.Call(t.Context(), c.Node(0), stored, struct{}{}); !ok || err != nil {
			t.Errorf("the value is lost: %v", err)
		}
	})
}
