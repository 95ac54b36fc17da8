// Package search has simulated searches and sweeps written for the eighth release, with the plans
// that it saved and the replay commands that it printed. Each finds a bug, unless FIXED is set.
package search

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

func fixed() bool { return os.Getenv("FIXED") != "" }

func serve(ctx context.Context, handler http.HandlerFunc) error {
	listener, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(listener, handler)
}

func urlOf(ctx context.Context, group string) string {
	return "http://" + dist.Self(ctx).Group(group).Addrs("http")[0]
}

// ready says whether the node has what it needs from the others.
var ready atomic.Bool

func checkReady(context.Context, struct{}) error {
	if !ready.Load() {
		return errors.New("not ready")
	}
	return nil
}

func waitUntilReady(t *explore.T, n *dist.Node) {
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if err := dist.Do(t.Context(), n.Try(), checkReady, struct{}{}); err != nil {
			t.Error(err)
		}
	})
}

// fetch asks a group for the settings until it answers.
func fetch(ctx context.Context, group string) string {
	client := http.Client{Timeout: 5 * time.Second}
	for ; ; time.Sleep(200 * time.Millisecond) {
		resp, err := client.Get(urlOf(ctx, group) + "/settings")
		if err != nil {
			continue
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err == nil && resp.StatusCode == http.StatusOK {
			return string(body)
		}
	}
}

func serveSettings(ctx context.Context) error {
	return serve(ctx, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "on") })
}

// relaySettings answers before it has the settings. That takes a round trip, which a storm makes long.
func relaySettings(ctx context.Context) error {
	var settings atomic.Value
	go func() {
		settings.Store(fetch(ctx, "source"))
		ready.Store(true)
	}()
	return serve(ctx, func(w http.ResponseWriter, _ *http.Request) {
		text, ok := settings.Load().(string)
		if !ok && fixed() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		io.WriteString(w, text)
	})
}

func useSettings(ctx context.Context) error {
	go func() {
		time.Sleep(50 * time.Millisecond) // enough for a relay that has started at the same time, on a quick network
		if fetch(ctx, "relay") == "" {
			panic("the settings are empty")
		}
		ready.Store(true)
	}()
	return nil
}

//dist:nodes=1 group=source ports=http simulate
//dist:nodes=1 group=relay ports=http
//dist:nodes=1 group=user
func TestStorm(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Group("source").Serve(t.Context(), serveSettings)
		c.Group("relay").Serve(t.Context(), relaySettings)
		waitUntilReady(t, c.Group("relay").Node(0))
		c.Group("user").Serve(t.Context(), useSettings)
		waitUntilReady(t, c.Group("user").Node(0))
		t.Faults(c, explore.Only("kill", "delay"))
	})
}

// streamVersions serves a version that rises, on request and as a stream.
func streamVersions(ctx context.Context) error {
	const period = 500 * time.Millisecond
	began := time.Now()
	return serve(ctx, func(w http.ResponseWriter, r *http.Request) {
		for ; r.Context().Err() == nil; time.Sleep(period) {
			fmt.Fprintln(w, int64(time.Since(began)/period))
			if r.URL.Path != "/watch" {
				return
			}
			http.NewResponseController(w).Flush()
		}
	})
}

var rolledBack atomic.Bool

func wasRolledBack(context.Context, struct{}) (bool, error) { return rolledBack.Load(), nil }

// cacheVersions applies an event of the watch even if a poll has overtaken it.
func cacheVersions(ctx context.Context) error {
	var polled atomic.Int64
	follow := func(path string, apply func(version int64)) {
		client := http.Client{Transport: new(http.Transport)}
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			resp, err := client.Get(urlOf(ctx, "store") + path)
			if err != nil {
				continue
			}
			for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
				version, _ := strconv.ParseInt(lines.Text(), 10, 64)
				apply(version)
			}
			resp.Body.Close()
		}
	}
	go follow("/version", polled.Store)
	go follow("/watch", func(version int64) {
		ready.Store(true)
		if version < polled.Load()-1 && !fixed() {
			rolledBack.Store(true)
		}
	})
	return nil
}

//dist:nodes=1 group=cache simulate
//dist:nodes=1 group=store ports=http
func TestStream(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		cache := c.Group("cache").Node(0)
		c.Group("store").Serve(t.Context(), streamVersions)
		cache.Serve(t.Context(), cacheVersions)
		waitUntilReady(t, cache) // the reply to the watch has begun
		t.Faults(c, explore.Only("late-message"))
		if bad, _ := dist.Call(t.Context(), cache, wasRolledBack, struct{}{}); bad {
			t.Error("the cache has gone back to an older version")
		}
	})
}

// keepBooks writes each entry to four files. It recovers from every crash, except from one
// between the debit and the credit.
func keepBooks(ctx context.Context) error {
	var files []*os.File
	var sizes []int64
	for _, name := range []string{"journal", "debits", "credits", "audit"} {
		f, err := os.OpenFile(filepath.Join(dist.Self(ctx).Dir(), name), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
		if err != nil {
			return err
		}
		info, err := f.Stat()
		if err != nil {
			return err
		}
		files, sizes = append(files, f), append(sizes, info.Size())
	}
	if sizes[1] != sizes[2] && !fixed() {
		panic("the books do not balance")
	}
	go func() {
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			for _, f := range files {
				f.WriteString("1\n")
			}
		}
	}()
	return nil
}

//dist:nodes=1 simulate
func TestCrashPoint(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), keepBooks)
		t.Faults(c, explore.Only("kill-at"))
	})
}

// announceEarly tells a reader of a change before it makes that change.
func announceEarly(context.Context, struct{}) error {
	var mu sync.Mutex
	label := "stale"
	relabel := func() {
		mu.Lock()
		defer mu.Unlock()
		label = "fresh"
	}
	changed := make(chan struct{})
	isFixed := fixed()
	go func() {
		if isFixed {
			relabel()
		}
		close(changed)
		relabel()
	}()
	<-changed
	time.Sleep(100 * time.Microsecond) // so the writer has to pause, and not only let the reader go first
	mu.Lock()
	defer mu.Unlock()
	if label != "fresh" {
		return errors.New("the label is stale")
	}
	return nil
}

//dist:nodes=1 simulate
func TestPause(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		if err := dist.Do(t.Context(), dist.Require(t).Node(0).Try(), announceEarly, struct{}{}); err != nil {
			t.Error(err)
		}
	})
}
