package embedded

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// returns reports whether f returns within ten seconds.
func returns(f func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
		return true
	case <-time.After(10 * time.Second):
		return false
	}
}

// Each seed has other moments.
func TestDeadInstanceAcknowledgesNothing(t *testing.T) {
	writes := map[string]func(ctx context.Context, m *member, s *Server, value string) error{
		"Append":     func(_ context.Context, _ *member, s *Server, value string) error { return s.Append(value, true) },
		"Commit":     func(_ context.Context, _ *member, s *Server, value string) error { return s.Commit(value) },
		"MustAppend": func(_ context.Context, _ *member, s *Server, value string) error { return s.MustAppend(value) },
		"Run": func(ctx context.Context, m *member, s *Server, value string) error {
			return m.Run(ctx, func(context.Context) error { return s.Commit(value) })
		},
	}
	for _, name := range []string{"Append", "Commit", "MustAppend", "Run"} {
		for moment := range 8 {
			t.Run(fmt.Sprint(name, moment), func(t *testing.T) {
				m := start(t, dist.Require(t).Node(0))
				s := m.Server
				t.Cleanup(func() { must(t, s.Close()) })
				var acknowledged []string
				var wg sync.WaitGroup
				t.Cleanup(wg.Wait) // on real Go, the fault skips the test
				wg.Go(func() {
					for i := range 1000 {
						if t.Context().Err() != nil || writes[name](t.Context(), m, s, fmt.Sprint(i)) != nil {
							return
						}
						acknowledged = append(acknowledged, fmt.Sprint(i))
					}
					t.Error("the dead server goes on")
				})
				time.Sleep(rand.N(time.Duration(moment+1) * time.Millisecond))
				if moment%2 == 0 {
					m.Kill()
				} else {
					m.PowerOff(t.Context())
				}
				wg.Wait()
				if kept := Lines(m.Dir()); len(kept) < len(acknowledged) || !slices.Equal(kept[:len(acknowledged)], acknowledged) {
					t.Errorf("acknowledged %q, and kept %q", acknowledged, kept)
				}
			})
		}
	}
}

func TestDeadInstanceWithoutFiles(t *testing.T) {
	m := start(t, dist.Require(t).Node(0))
	status, during := m.Status(), make(chan error)
	go func() { during <- m.Remember("during", time.Second) }()
	time.Sleep(time.Second / 2)
	m.Kill()
	if during, after := <-during, m.Remember("after", 0); during == nil || after == nil {
		t.Errorf("a dead server returns %v and %v", during, after)
	}
	if _, err := status.Port(); err != nil {
		t.Errorf("its data is unusable: %v", err)
	}
	if err := m.Run(t.Context(), func(context.Context) error { return nil }); !errors.As(err, new(*dist.LostError)) {
		t.Errorf("Run returns %v", err)
	}
}

func TestKillFreezes(t *testing.T) {
	_, a, b, _ := startAll(t)
	var ticks atomic.Int64
	var shared sync.Mutex
	a.Every(time.Second, func() {
		shared.Lock()
		defer shared.Unlock()
		time.Sleep(time.Second)
		ticks.Add(1)
	})
	time.Sleep(1500 * time.Millisecond)
	a.Kill()
	if !returns(func() { shared.Lock(); defer shared.Unlock() }) {
		t.Fatal("the dead node keeps a shared lock")
	}
	for range 10 {
		time.Sleep(time.Second)
		a.HasHeard("a question, which must not wake it")
	}
	if ticks.Load() != 1 || b.Send(a.addr(), "hello") == nil {
		t.Errorf("the dead node has ticked %d times, or answers", ticks.Load())
	}
}

func TestRestart(t *testing.T) {
	_, a, b, _ := startAll(t)
	old, mapped := a.Server, filepath.Join(a.Dir(), "mapped")
	must(t, os.WriteFile(mapped, []byte("0"), 0o600))
	must(t, errors.Join(old.Map(mapped), old.Append("old", false), b.SendOnPooled(old.Addr, "first")))
	old.Store('1')
	a.Kill()
	old.Store('2')
	a.Restart(t.Context())
	if err := old.Close(); err == nil || !strings.Contains(err.Error(), "has been replaced by a restart") {
		t.Errorf("the old server answers %v", err)
	}
	must(t, errors.Join(b.Send(old.Addr, "second"), a.Append("new", false)))
	if got := Lines(a.Dir()); !slices.Equal(got, []string{"old", "new"}) || !a.HasHeard("second") || a.HasHeard("first") {
		t.Errorf("the log has %q, or the wrong instance has listened", got)
	}
	if got, _ := os.ReadFile(mapped); string(got) != "1" {
		t.Errorf("the mapped file has %q", got)
	}
}

func TestEmbedReplacesTheClosure(t *testing.T) {
	n := dist.Require(t).Node(0)
	var starts []string
	for _, name := range []string{"first", "second"} {
		n.Embed(t.Context(), func(context.Context) error { starts = append(starts, name); return nil })
		n.Kill()
	}
	n.Restart(t.Context())
	if !slices.Equal(starts, []string{"first", "second", "second"}) {
		t.Errorf("started %q", starts)
	}
}

func TestOnlyStopCleansUp(t *testing.T) {
	n, ctx := dist.Require(t).Node(0), t.Context()
	n.Embed(ctx, func(ctx context.Context) error {
		s, err := Open(n.Dir(), "127.0.0.1:0")
		dist.Self(ctx).Cleanup(func() { s.Close() })
		return err
	})
	n.Kill()
	n.Restart(ctx)
	n.Stop(ctx)
	if got := Lines(n.Dir()); !slices.Equal(got, []string{"clean"}) {
		t.Errorf("the log has %q", got)
	}
}

// No method tells that the test waits for the dead node.
func TestOwnWaysToShutDown(t *testing.T) {
	c := dist.Require(t)
	var deferred, cleaned sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	c.Node(0).Embed(ctx, func(context.Context) error {
		deferred.Go(func() { <-ctx.Done() })
		return nil
	})
	c.Node(1).Embed(ctx, func(context.Context) error {
		cleaned.Go(func() {
			for t.Context().Err() == nil {
				time.Sleep(time.Second)
			}
		})
		return nil
	})
	t.Cleanup(cleaned.Wait)
	defer deferred.Wait()
	defer cancel()
	c.Node(0).Kill()
	c.Node(1).Kill()
}

// Harnesses report the errors of their servers' goroutines, which run again while a dead server is shut down.
func TestDeadNodeFailsNoTest(t *testing.T) { reportFromTheDead(t) }

func TestDeadNodeFailsNoTrial(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		reportFromTheDead(t)
		t.Faults(dist.Require(t), explore.Only("kill"))
	})
}

func reportFromTheDead(t testing.TB) {
	n := dist.Require(t).Node(0)
	servers := dist.Embed(t.Context(), n, open)
	s := servers.On(n)
	var isDead, hasReported atomic.Bool
	s.Every(time.Second, func() {
		if isDead.Load() {
			hasReported.Store(true)
			t.Error("the disk is gone")
			t.FailNow()
		}
	})
	n.Kill()
	isDead.Store(true)
	func() { defer s.Remember("as in a slow shutdown", 3*time.Second) }()
	if n.Restart(t.Context()); !hasReported.Load() {
		t.Error("the dead server has not run")
	}
}

func TestLazyWorkerOutlivesItsNode(t *testing.T) {
	_, a, b, receiver := startAll(t)
	must(t, a.SendByWorker(receiver.addr(), "first"))
	a.Kill()
	must(t, b.SendByWorker(receiver.addr(), "second"))
}

func TestPause(t *testing.T) {
	_, a, b, _ := startAll(t)
	status := a.Status()
	a.Pause()
	if b.Send(a.addr(), "hello") == nil || returns(func() { a.Append("x", false) }) || returns(func() { a.Remember("x", 0) }) {
		t.Error("the paused node works")
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := a.Run(ctx, func(context.Context) error { return nil }); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Run returns %v", err)
	}
	if !returns(func() { status.Port() }) {
		t.Error("its data is unusable")
	}
	a.Resume()
	time.Sleep(time.Second)
	if !a.HasHeard("hello") || !slices.Equal(Lines(a.Dir()), []string{"x"}) {
		t.Error("the node has not caught up")
	}
}

func TestDisk(t *testing.T) {
	_, a, b, _ := startAll(t)
	must(t, errors.Join(a.Append("synced", true), a.Append("lost", false), b.Append("other", false)))
	a.PowerOff(t.Context())
	if got := Lines(a.Dir()); got[0] != "synced" || a.Disk().Lost().Files == nil {
		t.Errorf("the log has %q", got)
	}
	b.Disk().Full()
	if err := b.Append(strings.Repeat("x", 8<<10), true); err == nil {
		t.Error("the full disk takes a write")
	}
}

// skipOnRealGo is for a test that cannot get as far as the fault that would skip it.
func skipOnRealGo(t *testing.T, why string) {
	if os.Getenv("DIST_SIMULATE") == "off" {
		t.Skip("on real Go, " + why)
	}
}

func TestExitEndsOnlyItsNode(t *testing.T) {
	skipOnRealGo(t, "the exit would end the test binary")
	_, a, b, third := startAll(t)
	a.Every(time.Second, func() { fmt.Println("last words"); os.Exit(0) })
	if exit, err := a.Wait(t.Context()); !exit.Success() || err != nil {
		t.Errorf("%v, %v", exit, err)
	}
	if b.Exit(3) == nil {
		t.Error("a call that exits succeeds")
	}
	if exit, _ := b.Wait(t.Context()); exit.Code != 3 {
		t.Errorf("%v", exit)
	}
	must(t, Say(third.addr(), "hello"))
	log, _ := os.ReadFile(a.Log())
	stacks, _ := third.Goroutines(t.Context())
	if !strings.Contains(string(log), "last words") || strings.Count(string(stacks), "(*Server).accept(") != 1 {
		t.Errorf("the log or the stacks are not those of one node:\n%s\n%s", log, stacks)
	}
}

// A wrapper is a part of a harness that the first start allocates.
type wrapper struct{ server *Server }

func (w *wrapper) start(dir string) (err error) {
	w.server, err = Open(dir, "127.0.0.1:0")
	return err
}

func TestRestartReusesAWrapper(t *testing.T) {
	n := dist.Require(t).Node(0)
	var w *wrapper
	n.Embed(t.Context(), func(context.Context) error {
		if w == nil {
			w = new(wrapper)
		}
		return w.start(n.Dir())
	})
	n.Kill()
	n.Restart(t.Context())
	must(t, Say(w.server.Addr, "hello"))
}
