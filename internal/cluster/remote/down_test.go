//go:build unix

package remote_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/remote"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestDown: a cluster is ended on demand, but not under somebody's hands.
func TestDown(t *testing.T) {
	t.Parallel()
	s, p := clustertest.Serve(t, remote.Options{Kind: "dist test"})
	c := clustertest.Dial(t, s.File())
	l := clustertest.Acquire(t, c, clustertest.Request(t, 1))
	other := clustertest.Request(t, 2)
	i, err := p.Up(t.Context(), other)
	if err != nil {
		t.Fatal(err)
	}
	ended, err := c.Down(t.Context(), []string{l.Info.ID, "kv-77"}, false)
	if err != nil || len(ended) != 1 || ended[0].Refused != "leased to TestDown" {
		t.Errorf("Down() = %+v, %v", ended, err)
	}
	ended, err = c.Down(t.Context(), nil, false)
	if err != nil || len(ended) != 2 {
		t.Errorf("Down() = %+v, %v", ended, err)
	}
	if infos := clustertest.Clusters(p); len(infos) != 1 || infos[0].ID == i.ID {
		t.Errorf("left: %+v", infos)
	}
	command := make(chan error, 1)
	go func() {
		_, err := l.Do(t.Context(), lease.Op{Kind: lease.Exec, Argv: []string{"sh", "-c", "touch running; exec sleep 1000"}})
		command <- err
	}()
	clustertest.Eventually(t, func() string {
		if _, err := os.Stat(filepath.Join(l.Info.Nodes[0].Dir, "running")); err != nil {
			return err.Error()
		}
		return ""
	})
	ended, err = c.Down(t.Context(), []string{l.Info.ID}, true)
	if err := <-command; !errors.Is(err, context.Canceled) {
		t.Errorf("a command in a cluster that has ended: %v", err)
	}
	if err != nil || len(ended) != 1 || ended[0].Refused != "" {
		t.Errorf("Down() = %+v, %v", ended, err)
	}
	if st, err := l.Look(0); err != nil || st.Up || st.Reason != "stopped: its cluster has ended" {
		t.Errorf("Look() = %+v, %v", st, err)
	}
	if _, err := clustertest.Try(t.Context(), l, 0, fault.Restart); clustertest.Code(err) != diagnostics.ClusterGone {
		t.Errorf("a node of a cluster that has ended is restarted: %v", err)
	}
	clustertest.Release(t, l)
	if _, err := os.Stat(l.Info.Nodes[0].Dir); err == nil {
		t.Error("its files are still there")
	}
	clustertest.Release(t, clustertest.Acquire(t, c, clustertest.Request(t, 1))) // another one
}

// reasonOf has s serve, and gets why it has ended.
func reasonOf(t *testing.T, s *remote.Server) <-chan string {
	served := make(chan string, 1)
	go func() { served <- s.Serve(t.Context()) }()
	return served
}

// TestDownLast: whoever keeps clusters up has no more to do without any.
func TestDownLast(t *testing.T) {
	dir := home(t)
	e := process.New()
	p := pool.New(e)
	s, err := remote.Listen(p, remote.Options{Kind: "dist up", Open: true})
	if err != nil {
		t.Fatal(err)
	}
	served := reasonOf(t, s)
	if _, err := p.Up(t.Context(), clustertest.Request(t, 1)); err != nil {
		t.Fatal(err)
	}
	c := clustertest.Dial(t, s.File())
	if ended, err := c.Down(t.Context(), nil, false); err != nil || len(ended) != 1 || ended[0].Refused != "" {
		t.Errorf("Down() = %+v, %v", ended, err)
	}
	if reason := <-served; reason != "its last cluster has been ended" {
		t.Errorf("Serve() = %q", reason)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
	e.Close()
}

// TestDownBeside: the last cluster of an owner is the last that ends, not the last
// that somebody wanted to end.
func TestDownBeside(t *testing.T) {
	home(t)
	e := process.New()
	p := pool.New(e)
	s, err := remote.Listen(p, remote.Options{Kind: "dist up", Open: true})
	if err != nil {
		t.Fatal(err)
	}
	served := reasonOf(t, s)
	mayEnd := filepath.Join(t.TempDir(), "may end")
	a := clustertest.Request(t, 1)
	a.Groups[0].Program.Env["DIST_TEST_LINGER"] = mayEnd
	slow, err := p.Up(t.Context(), a)
	if err != nil {
		t.Fatal(err)
	}
	quick, err := p.Up(t.Context(), clustertest.Request(t, 2))
	if err != nil {
		t.Fatal(err)
	}
	c := clustertest.Dial(t, s.File())
	type result struct {
		ended []lease.Ended
		err   error
	}
	down := make(chan result, 1)
	go func() {
		ended, err := clustertest.Dial(t, s.File()).Down(t.Context(), []string{slow.ID}, false)
		down <- result{ended, err}
	}()
	clustertest.Eventually(t, func() string {
		if len(clustertest.Clusters(p)) == 2 {
			return "the end of " + slow.ID + " has not begun"
		}
		return ""
	})
	if ended, err := c.Down(t.Context(), []string{quick.ID}, false); err != nil || len(ended) != 1 || ended[0].Refused != "" {
		t.Errorf("Down() = %+v, %v", ended, err)
	}
	if _, err := c.Clusters(t.Context()); err != nil {
		t.Errorf("the owner has ended with a node that runs: %v", err)
	}
	if err := os.WriteFile(mayEnd, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if r := <-down; r.err != nil || len(r.ended) != 1 || r.ended[0].Refused != "" {
		t.Errorf("Down() = %+v, %v", r.ended, r.err)
	}
	if reason := <-served; reason != "its last cluster has been ended" {
		t.Errorf("Serve() = %q", reason)
	}
	if _, err := os.Stat(slow.Nodes[0].Dir); err == nil {
		t.Error("its files are still there")
	}
	e.Close()
}

// TestIdle: an owner that nobody needs ends by itself, and leaves nothing.
func TestIdle(t *testing.T) {
	dir := home(t)
	p := clustertest.NewPool(t)
	s, err := remote.Listen(p, remote.Options{Kind: "dist up", Open: true, Idle: 20 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	l := clustertest.Acquire(t, p, clustertest.Request(t, 1)) // keeps it up until the client has connected
	served := reasonOf(t, s)
	c := clustertest.Dial(t, s.File())
	clustertest.Release(t, l)
	if reason := <-served; reason != "no cluster has been leased for 20ms" {
		t.Errorf("Serve() = %q", reason)
	}
	<-c.Done()
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
	if _, err := remote.Dial(t.Context(), c.Record); clustertest.Code(err) != diagnostics.ClusterGone {
		t.Errorf("Dial() of an owner that has ended: %v", err)
	}
}

// TestIdleLeased: an owner does not end as long as somebody has a cluster.
func TestIdleLeased(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	e := process.New()
	defer e.Close()
	p := pool.New(e)
	s, err := remote.Listen(p, remote.Options{Kind: "dist up", Idle: 100 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	l := clustertest.Acquire(t, p, clustertest.Request(t, 1)) // before it begins to wait
	served := reasonOf(t, s)
	select {
	case reason := <-served:
		t.Fatalf("it ended: %s", reason)
	case <-time.After(500 * time.Millisecond): // that nothing happens has no other sign
	}
	clustertest.Release(t, l)
	if reason := <-served; !strings.HasPrefix(reason, "no cluster has been leased") {
		t.Errorf("Serve() = %q", reason)
	}
}
