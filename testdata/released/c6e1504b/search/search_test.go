// Package search has simulated searches written for the sixth release, with the plans that it saved.
// Each finds a bug, unless FIXED is set. The bugs need a restart, but no particular schedule.
package search

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

func fixed() bool { return os.Getenv("FIXED") != "" }

// inMemory is the value of a store that does not write it to a file.
var inMemory bool

func file(ctx context.Context) string { return filepath.Join(dist.Self(ctx).Dir(), "value") }

func store(ctx context.Context, _ struct{}) error {
	if !fixed() {
		inMemory = true
		return nil
	}
	return os.WriteFile(file(ctx), nil, 0o600)
}

func stored(ctx context.Context, _ struct{}) (bool, error) {
	_, err := os.Stat(file(ctx))
	return inMemory || err == nil, nil
}

// noServer says that a restarted node has nothing to start.
var noServer = explore.Started(func(context.Context, *dist.Node) error { return nil })

// The plan of TestOrigin was not shrunk, so it has an origin.
//
//dist:nodes=1 simulate
func TestOrigin(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		dist.Do(t.Context(), c, store, struct{}{})
		t.Faults(c, explore.Only("kill"), noServer)
		if ok, _ := dist.Call(t.Context(), c.Node(0), stored, struct{}{}); !ok {
			t.Error("the value is lost")
		}
	})
}

// serve cannot start if its predecessor has left a file. If OTHER is set, it has a second bug.
func serve(ctx context.Context, _ struct{}) error {
	restarted, _ := stored(ctx, struct{}{})
	if restarted && os.Getenv("OTHER") != "" {
		panic("the index is corrupt")
	}
	if restarted && !fixed() {
		panic("the lock file exists")
	}
	return os.WriteFile(file(ctx), nil, 0o600)
}

//dist:nodes=1 simulate
func TestKnown(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		dist.Serve(t.Context(), c, serve, struct{}{})
		t.Faults(c, explore.Only("kill"))
	})
}
