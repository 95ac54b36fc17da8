// Package search has searches written for the fifth release, with the plans that it saved.
// Each finds a bug, unless FIXED is set.
package search

import (
	"context"
	"errors"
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

func store(ctx context.Context, medium string) error {
	if medium == "memory" && !fixed() {
		inMemory = true
		return nil
	}
	return os.WriteFile(file(ctx), []byte("1"), 0o600)
}

func stored(ctx context.Context, _ struct{}) (bool, error) {
	_, err := os.Stat(file(ctx))
	return inMemory || err == nil, nil
}

// TestChoice fails with only one of the chosen values.
//
//dist:nodes=1
func TestChoice(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		medium := explore.Choose(t, "file", "memory")
		c := dist.Require(t)
		dist.Do(t.Context(), c, store, medium)
		t.Faults(c, explore.Only("kill"), noServer)
		if ok, _ := dist.Call(t.Context(), c.Node(0), stored, struct{}{}); !ok {
			t.Errorf("the value is not in its %s", medium)
		}
	})
}

// serve cannot start over the file of a predecessor. If OTHER is set, it has a second bug, which
// differs from the first only in its statement.
func serve(ctx context.Context, _ struct{}) error {
	restarted, _ := stored(ctx, struct{}{})
	errIndex, errLock := errors.New("the file exists"), errors.New("the file exists")
	if restarted && os.Getenv("OTHER") != "" {
		panic(errIndex)
	}
	if restarted && !fixed() {
		panic(errLock)
	}
	return store(ctx, "file")
}

//dist:nodes=1
func TestKnown(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		dist.Serve(t.Context(), c, serve, struct{}{})
		t.Faults(c, explore.Only("kill"))
	})
}

// noServer says that a restarted node has nothing to start.
var noServer = explore.Started(func(context.Context, *dist.Node) error { return nil })
