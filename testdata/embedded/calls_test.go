package embedded

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// This file has the rules for calls into a node that is dead, replaced or paused, and the habits of harnesses that meet them.

func TestNamesDecideNothing(t *testing.T) {
	_, a, b, _ := startAll(t)
	a.Kill()
	wantRefusal(t, "CloseAccount", a.CloseAccount("x"), "node-1 is down")
	wantRefusal(t, "Close", a.Close(), "node-1 is down")
	b.Kill()
	t.Cleanup(func() { must(t, b.Finish()) })
	defer func() { must(t, b.CloseAccount("x")) }()
}

func TestShutdownOfFrozenServers(t *testing.T) {
	shutdowns := map[string]func(*Server) error{
		"Close":    (*Server).Close,
		"Finish":   (*Server).Finish,
		"Shutdown": func(s *Server) error { return s.Shutdown().Error() },
	}
	faults := map[string]func(*testing.T, *member){
		"dead":     func(_ *testing.T, m *member) { m.Kill() },
		"paused":   func(_ *testing.T, m *member) { m.Pause() },
		"replaced": func(t *testing.T, m *member) { m.Kill(); m.Restart(t.Context()) },
	}
	for name, shutDown := range shutdowns {
		for state, inject := range faults {
			t.Run(name+"/"+state, func(t *testing.T) {
				_, a, b, _ := startAll(t)
				cleaned, deferred := a.Server, b.Server
				t.Cleanup(func() { must(t, shutDown(cleaned)) })
				defer func() { must(t, shutDown(deferred)) }()
				inject(t, a)
				inject(t, b)
			})
		}
	}
}

// A transaction's deferred commit is no cleanup.
func TestDeferredCallWithAResultIsRefused(t *testing.T) {
	m := start(t, dist.Require(t).Node(0))
	m.Kill()
	commit := func() (err error) {
		defer func() { err = m.Commit("x") }()
		return nil
	}
	wantRefusal(t, "Commit", commit(), "node-1 is down")
}

func TestCallOfADeadNodeNeverHangs(t *testing.T) {
	m := start(t, dist.Require(t).Node(0))
	m.Kill()
	m.Await()
}

// The closure shuts the old server down, as many harnesses do before a restart.
func TestRestartMayCloseTheOldServer(t *testing.T) {
	n, ctx := dist.Require(t).Node(0), t.Context()
	var s *Server
	n.Embed(ctx, func(ctx context.Context) (err error) {
		if s != nil {
			s.Close()
		}
		s, err = open(ctx, n)
		return err
	})
	n.Kill()
	n.Restart(ctx)
	if must(t, s.Append("new", true)); !slices.Equal(Lines(n.Dir()), []string{"new"}) {
		t.Errorf("the dead server has written its log: %q", Lines(n.Dir()))
	}
}

func TestCleanupWaitsForAPausedNode(t *testing.T) {
	c := dist.Require(t)
	var server *httptest.Server
	var stopped sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	c.Node(0).Embed(t.Context(), func(context.Context) error {
		server = httptest.NewServer(http.NotFoundHandler())
		return nil
	})
	c.Node(1).Embed(t.Context(), func(context.Context) error {
		stopped.Go(func() { <-ctx.Done() })
		return nil
	})
	defer server.Close()
	defer stopped.Wait()
	defer cancel()
	c.Node(0).Pause()
	c.Node(1).Pause()
}

func TestCleanupWaitsForAPartition(t *testing.T) { endWhileIsolated(t) }

func TestCleanupOfATrialWaitsForAPartition(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		endWhileIsolated(t)
		t.Faults(dist.Require(t), explore.Only("kill"))
	})
}

func endWhileIsolated(t testing.TB) {
	c, a, b, _ := startAll(t)
	defer func() {
		for range 1000 { // as a graceful shutdown would
			if t.Skipped() || a.Send(b.addr(), "goodbye") == nil {
				return
			}
		}
		t.Error("the partition outlasts the test")
	}()
	c.Isolate(a.Node)
}

// A logger reports an error of its output to standard error, whose lock all nodes share.
func TestDeadNodeKeepsNoLogger(t *testing.T) {
	_, a, b, _ := startAll(t)
	defer a.Close()
	logger := log.New(os.Stderr, "", 0)
	a.Every(time.Millisecond, func() {
		if err := logger.Output(1, "tick"); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	})
	time.Sleep(10 * time.Millisecond)
	a.Kill()
	a.Remember("so that it runs", time.Second)
	must(t, b.Run(t.Context(), func(context.Context) error { return logger.Output(1, "alive") }))
}

// The harness reserves the port, and gives each start a duplicate of its listener.
func TestHeldPortSurvivesAKill(t *testing.T) {
	n, ctx := dist.Require(t).Node(0), t.Context()
	held, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer held.Close()
	servers := dist.Embed(ctx, n, func(context.Context, *dist.Node) (*Server, error) {
		f, err := held.(*net.TCPListener).File()
		if err != nil {
			return nil, err
		}
		defer f.Close()
		l, err := net.FileListener(f)
		if err != nil {
			return nil, err
		}
		s := New()
		return s, s.Start(n.Dir(), l)
	})
	n.Kill()
	n.Restart(ctx)
	if must(t, Say(held.Addr().String(), "again")); !servers.On(n).HasHeard("again") {
		t.Error("the new server does not get the connections of the port")
	}
}

func TestHostNamesAreNoBypass(t *testing.T) {
	skipOnRealGo(t, "the nodes would share one port")
	c, ctx := dist.Require(t), t.Context()
	var heard [3]sync.Map
	dist.Embed(ctx, c, func(_ context.Context, n *dist.Node) (*Server, error) {
		s, err := Open(n.Dir(), ":7000")
		if err == nil {
			s.Every(10*time.Millisecond, func() { heard[n.Index()].Store(Say("node-3:7000", "hello") == nil, true) })
		}
		return s, err
	})
	c.Isolate(c.Node(0))
	time.Sleep(3 * time.Second)
	if _, ok := heard[1].Load(true); !ok {
		t.Error("node-2 does not reach node-3 by its name")
	}
	if _, ok := heard[0].Load(false); !ok {
		t.Error("the isolated node reaches node-3")
	}
}

func TestServerOfTheTestIsNoBypass(t *testing.T) {
	c, a, b, _ := startAll(t)
	service := httptest.NewServer(http.NotFoundHandler())
	defer service.Close()
	c.Isolate(a.Node)
	a.Send(b.addr(), "so that the fault hits")
	r, err := a.Client().Get(service.URL)
	must(t, err)
	r.Body.Close()
}

func TestClientOfTheStandardLibrary(t *testing.T) {
	c := dist.Require(t)
	client := start(t, c.Node(0)).Client()
	var server *httptest.Server
	c.Node(1).Embed(t.Context(), func(context.Context) error {
		server = httptest.NewServer(http.NotFoundHandler())
		return nil
	})
	defer server.Close()
	get := func() error {
		r, err := client.Get(server.URL)
		if err == nil {
			r.Body.Close()
		}
		return err
	}
	must(t, get())
	if c.Isolate(c.Node(0)); get() == nil {
		t.Error("the client of the isolated node has got through")
	}
}

// wantNoLeak looks for goroutines as goleak does, which gives them a moment to end.
func wantNoLeak(t *testing.T) {
	var leaked []string
	for range 100 {
		dump := make([]byte, 1<<20)
		stacks := strings.Split(string(dump[:runtime.Stack(dump, true)]), "\n\n")
		leaked = slices.DeleteFunc(stacks, func(s string) bool { return strings.Contains(s, "testing.") || strings.Contains(s, "os/signal.") })
		if len(leaked) == 0 {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
	t.Errorf("%d goroutines have leaked:\n%s", len(leaked), strings.Join(leaked, "\n"))
}

func TestNoLeakWithFaults(t *testing.T) {
	skipOnRealGo(t, "it would see the servers of other tests")
	defer wantNoLeak(t)
	_, a, b, third := startAll(t)
	defer b.Close()
	defer third.Close()
	a.Kill()
	go a.Await() // which is given up only after the check
}
