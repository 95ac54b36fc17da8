// Package search has simulated searches and a sweep written for the seventh release, with the plans
// that it saved and the replay commands that it printed. Each finds a bug, unless FIXED is set.
package search

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

func fixed() bool { return os.Getenv("FIXED") != "" }

// publish installs one version after the other, and retries each until the store has answered.
func publish(ctx context.Context) error {
	client := http.Client{Timeout: 300 * time.Millisecond}
	store := dist.Self(ctx).Group("store").Addrs("http")[0]
	go func() {
		for version := 1; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) {
			if resp, err := client.Post(fmt.Sprintf("http://%s/install/%d", store, version), "", nil); err == nil {
				resp.Body.Close()
				version++
			}
		}
	}()
	return nil
}

// What has happened to the store.
var rolledBack, repeated atomic.Bool

func wasRolledBack(context.Context, struct{}) (bool, error) { return rolledBack.Load(), nil }
func wasRepeated(context.Context, struct{}) (bool, error)   { return repeated.Load(), nil }

// install installs each version that it is sent, even if it has that one, or a newer one.
func install(ctx context.Context) error {
	var mu sync.Mutex
	var newest int
	mux := http.NewServeMux()
	mux.HandleFunc("/install/{version}", func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		version, _ := strconv.Atoi(r.PathValue("version"))
		switch {
		case version > newest:
			newest = version
		case fixed():
		case version == newest:
			repeated.Store(true)
		default:
			rolledBack.Store(true)
		}
	})
	listener, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(listener, mux)
}

// installUnder runs the publisher and the store under one kind of fault, and returns the store.
func installUnder(t *explore.T, kind string) *dist.Node {
	c := dist.Require(t)
	c.Group("store").Serve(t.Context(), install)
	c.Group("publisher").Serve(t.Context(), publish)
	t.Faults(c, explore.Only(kind))
	return c.Group("store").Node(0)
}

//dist:nodes=1 group=publisher simulate
//dist:nodes=1 group=store ports=http
func TestLateMessage(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		store := installUnder(t, "late-message")
		if bad, _ := dist.Call(t.Context(), store, wasRolledBack, struct{}{}); bad {
			t.Error("an old version was installed")
		}
	})
}

// If OTHER is set, TestKnown has a second bug in place of the known one.
//
//dist:nodes=1 group=publisher simulate
//dist:nodes=1 group=store ports=http
func TestKnown(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		store := installUnder(t, "lost-message")
		bad, _ := dist.Call(t.Context(), store, wasRepeated, struct{}{})
		if bad && os.Getenv("OTHER") != "" {
			t.Fatal("the index is corrupt")
		}
		if bad {
			t.Error("a version was installed twice")
		}
	})
}

// depositTwice loses a deposit if a goroutine yields between its two critical sections.
func depositTwice(context.Context, struct{}) error {
	var mu sync.Mutex
	var wg sync.WaitGroup
	balance, isFixed := 0, fixed()
	for range 2 {
		wg.Go(func() {
			mu.Lock()
			old := balance
			mu.Unlock()
			mu.Lock()
			if isFixed {
				old = balance
			}
			balance = old + 1
			mu.Unlock()
		})
	}
	wg.Wait()
	if balance != 2 {
		return errors.New("a deposit is lost")
	}
	return nil
}

//dist:nodes=1 simulate
func TestYield(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		if err := dist.Do(t.Context(), dist.Require(t).Node(0).Try(), depositTwice, struct{}{}); err != nil {
			t.Error(err)
		}
	})
}
