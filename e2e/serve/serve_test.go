//go:build linux

package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/workload"
)

func init() { testenv.SetParallel(4) }

// lives counts the runs of a node's server in its directory, and returns the number of this one.
func lives(ctx context.Context) string {
	file := filepath.Join(dist.Self(ctx).Dir(), "lives")
	old, _ := os.ReadFile(file)
	os.WriteFile(file, append(old, '.'), 0o600)
	return strconv.Itoa(len(old) + 1)
}

func says(text string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) })
}

func serve(ctx context.Context) error {
	life := lives(ctx)
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(ln, says(life))
}

// get runs on a node, since the test cannot dial pods.
func get(ctx context.Context, addr string) (string, error) {
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr, nil)
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return string(body), err
}

// answer asks a node once, without retries, so it fails if the preceding operation has returned too early.
func answer(t testing.TB, n *dist.Node) string {
	t.Helper()
	got, err := dist.Call(t.Context(), n, get, n.Addr("http"))
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// A register is a store in the test, for workloads that are only there to restart nodes.
type register struct{ values sync.Map }

func (r *register) Get(_ context.Context, key string) (string, error) {
	v, _ := r.values.LoadOrStore(key, "")
	return v.(string), nil
}

func (r *register) Put(_ context.Context, key, value string) error {
	r.values.Store(key, value)
	return nil
}

func (r *register) dial(*dist.Node) (workload.RegisterClient, error) { return r, nil }

func nothing(context.Context) error { return nil }

func schedule(f nemesis.Fault) func(*testing.T, *dist.Cluster, *dist.Node) {
	return func(t *testing.T, c *dist.Cluster, _ *dist.Node) {
		nemesis.Run(t, c, nemesis.Options{Rounds: 1, During: nothing, After: nothing}, f)
	}
}

func TestRestarts(t *testing.T) {
	t.Parallel()
	for name, restart := range map[string]func(*testing.T, *dist.Cluster, *dist.Node){
		"Restart": func(t *testing.T, _ *dist.Cluster, n *dist.Node) { n.Restart(t.Context()) },
		"Kill":    func(t *testing.T, _ *dist.Cluster, n *dist.Node) { n.Kill(); n.Restart(t.Context()) },
		"Stop":    func(t *testing.T, _ *dist.Cluster, n *dist.Node) { n.Stop(t.Context()); n.Restart(t.Context()) },
		"Pause":   func(t *testing.T, _ *dist.Cluster, n *dist.Node) { n.Pause(); n.Restart(t.Context()) },
		"dist.Restart": func(t *testing.T, _ *dist.Cluster, n *dist.Node) {
			if _, err := dist.Restart(t.Context(), n, get, n.Addr("http")); err != nil {
				t.Error(err)
			}
		},
		"Serve again": func(t *testing.T, _ *dist.Cluster, n *dist.Node) { n.Restart(t.Context()); n.Serve(t.Context(), serve) },
		"schedule":    schedule(nemesis.Kill(nemesis.All)),
		"Check": func(t *testing.T, c *dist.Cluster, n *dist.Node) {
			w := workload.Register(t, c, new(register).dial)
			n.Kill()
			w.Check()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := dist.Require(t, dist.Nodes(1), dist.Ports("http"))
			c.Serve(t.Context(), serve)
			before := answer(t, c.Node(0))
			restart(t, c, c.Node(0))
			if after := answer(t, c.Node(0)); before != "1" || after != "2" {
				t.Errorf("run %s has answered, and then run %s; want 1 and 2", before, after)
			}
		})
	}
}

//dist:nodes=1 ports=http
func TestRestartsByReplace(t *testing.T) {
	t.Parallel()
	n := dist.Require(t).Node(0)
	n.Serve(t.Context(), serve)
	n.Restart(t.Context())
	n.Replace(t.Context())
	if got := answer(t, n); got != "1" {
		t.Errorf("run %s answers on an empty disk", got)
	}
}

//dist:nodes=1 ports=http
func TestRestartsBySearch(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serve)
		t.Faults(c, explore.Only("kill"))
		if answer(t, c.Node(0)) == "1" {
			t.Error("the first run still answers")
		}
	})
}

//dist:nodes=1 ports=http
func TestPowerOff(t *testing.T) {
	t.Parallel()
	n := dist.Require(t).Node(0)
	n.Serve(t.Context(), serve)
	if err := n.Try().PowerOff(t.Context()); err != nil {
		t.Skip(err)
	}
	n.Restart(t.Context())
	if got := answer(t, n); got != "1" {
		t.Errorf("run %s answers, although nothing was synced", got)
	}
}

// listens binds the node's port in one of the ways that servers do.
func listens(ctx context.Context, how string) error {
	addr := dist.Self(ctx).ListenAddr("http")
	switch how {
	case "by itself": // and never looks at ctx
		return http.ListenAndServe(addr, says(how))
	case "later, in the background":
		time.AfterFunc(20*time.Millisecond, func() { http.ListenAndServe(addr, says(how)) })
	case "in a child":
		cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestChild$")
		cmd.Env = append(os.Environ(), envChild+"="+addr)
		return cmd.Run()
	}
	return nil
}

const envChild = "SERVE_TEST_CHILD"

func TestChild(t *testing.T) {
	if addr := os.Getenv(envChild); addr != "" {
		t.Fatal(http.ListenAndServe(addr, says("in a child")))
	}
	t.Skip("a node runs this one")
}

func TestWaysToListen(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, how := range []string{"by itself", "later, in the background", "in a child"} {
		t.Run(how, func(t *testing.T) {
			n := dist.Require(t, dist.Nodes(1), dist.Ports("http")).Node(0)
			dist.Serve(t.Context(), n, listens, how)
			first := answer(t, n)
			n.Restart(t.Context())
			if second := answer(t, n); first != how || second != how {
				t.Errorf("got %q, and after a restart %q", first, second)
			}
		})
	}
}

// receives binds its second port only when the test lets it.
func receives(ctx context.Context) error {
	if _, err := dist.Self(ctx).Listen("http"); err != nil {
		return err
	}
	if err := dist.Self(ctx).Barrier(ctx, "go on"); err != nil {
		return err
	}
	_, err := net.ListenPacket("udp", dist.Self(ctx).ListenAddr("gossip"))
	return err
}

//dist:nodes=1 ports=http,gossip
func TestContextBoundsOnlyTheWait(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	c.Join("go on")
	short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := c.Try().Serve(short, receives); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("with one port of two: %v, want a timeout", err)
	}
	if err := c.Barrier(t.Context(), "go on"); err != nil {
		t.Fatal(err)
	}
	c.Serve(t.Context(), receives)
}

// flushes shuts down as a careful server does, and then returns an error as most do.
func flushes(ctx context.Context) error {
	<-ctx.Done()
	if err := exec.Command("true").Run(); err != nil { // which takes longer than the node's exit would
		return err
	}
	os.WriteFile(filepath.Join(dist.Self(ctx).Dir(), "flushed"), nil, 0o600)
	return http.ErrServerClosed
}

var beats atomic.Int32

func beat(ctx context.Context) error {
	beats.Add(1)
	<-ctx.Done()
	return nil
}

func hasBeats(ctx context.Context, want int32) error {
	dist.Eventually(dist.T(ctx), time.Minute, func(t testing.TB) {
		if got := beats.Load(); got != want {
			t.Errorf("%d beats, want %d", got, want)
		}
	})
	return nil
}

//dist:nodes=1 group=early
//dist:nodes=1 group=spare late
func TestLifetime(t *testing.T) {
	t.Parallel()
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, flushes)
	c.Serve(ctx, beat)
	early, late := c.Node(0), c.Node(1)
	if late.Running() {
		t.Error("Serve has started a late node")
	}
	late.Restart(ctx)
	dist.Do(ctx, c, hasBeats, 1)
	early.Stop(ctx)
	if _, err := early.ReadFile(ctx, "flushed"); err != nil {
		t.Errorf("Stop has not waited for the function: %v", err)
	}
	if err := early.Try().Serve(ctx, nothing); !errors.As(err, new(*dist.LostError)) {
		t.Errorf("on a node that is down: %v", err)
	}
	t.Cleanup(func() {
		if _, err := late.ReadFile(context.Background(), "flushed"); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the function has ended before the test's cleanups: %v", err)
		}
	})
}

// follows fails as soon as its neighbour is gone.
func follows(ctx context.Context) error {
	self := dist.Self(ctx)
	if _, err := self.Listen("http"); err != nil {
		return err
	}
	if err := self.Barrier(ctx, "listening"); err != nil {
		return err
	}
	conn, err := net.Dial("tcp", self.Addrs("http")[(self.Index()+1)%self.Size()])
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return err
}

// At the end of a test some nodes stop before others have been told to.
//
//dist:nodes=8 ports=http
func TestEndIsNoFailure(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	dist.Require(t).Serve(t.Context(), follows)
}

// waitsForLast waits at a barrier that the last node never reaches.
func waitsForLast(ctx context.Context) error {
	if self := dist.Self(ctx); self.Index() < self.Size()-1 {
		return self.Barrier(ctx, "never")
	}
	<-ctx.Done()
	return nil
}

//dist:nodes=8
func TestEndAtBarrier(t *testing.T) {
	t.Parallel()
	dist.Require(t).Serve(t.Context(), waitsForLast)
}

func fails(ctx context.Context) error {
	return fmt.Errorf("open the log of %s: %w", dist.Self(ctx).Name(), os.ErrPermission)
}

//dist:nodes=2 ports=http
func TestTry(t *testing.T) {
	t.Parallel()
	c, ctx := dist.Require(t), t.Context()
	if err := c.Try().Do(ctx, fails); !errors.Is(err, os.ErrPermission) {
		t.Errorf("Do: %v", err)
	}
	if err := c.Try().Partition([]*dist.Node{nil}); err == nil {
		t.Error("a partition of nil has worked")
	}
	err := c.Try().Serve(ctx, fails)
	if lost, ok := errors.AsType[*dist.LostError](err); !ok || lost.Exit.Code != 1 || !strings.Contains(err.Error(), "permission denied") {
		t.Errorf("Serve: %v", err)
	}
	c.Node(0).Restart(ctx) // without the function that has failed
	c.Node(0).Serve(ctx, serve)
	answer(t, c.Node(0))
}

func TestReuse(t *testing.T) {
	// A node is reused only if its goroutines exit within about 100 ms. With one thread for Go code, they
	// run while the node waits for them, however busy the machine is.
	if testenv.RunWithOwnQuota(t, "GOMAXPROCS=1") {
		return
	}
	for _, want := range []bool{false, testing.CoverMode() == ""} {
		t.Run("", func(t *testing.T) {
			c := dist.Require(t, dist.Nodes(1), dist.Ports("http"), dist.Reuse())
			c.Serve(t.Context(), serve)
			if answer(t, c.Node(0)) != "1" {
				t.Error("the server of an earlier test answers")
			}
			if c.Reused() != want {
				t.Errorf("Reused() = %t, want %t", c.Reused(), want)
			}
		})
	}
}

// graceful treats an unexpectedly closed listener as a failure, as the example of Server.Shutdown does.
func graceful(ctx context.Context, how string) error {
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	srv := new(http.Server)
	serve := func() {
		if err := srv.Serve(ln); err != http.ErrServerClosed {
			panic(err)
		}
	}
	shutDown := func() {
		<-ctx.Done()
		fmt.Println("shutting down")
		srv.Shutdown(context.Background())
	}
	if how == "serves in the foreground" {
		serve, shutDown = shutDown, serve
	}
	go serve()
	shutDown()
	return nil
}

func fatal(ctx context.Context) error {
	ln, err := dist.Self(ctx).Listen("http")
	log.Fatal(err, http.Serve(ln, nil))
	return nil
}

func configured(ctx context.Context, config map[string]string) error {
	return http.ListenAndServe(dist.Self(ctx).ListenAddr("http"), says(config["version"]))
}

//dist:nodes=1 ports=http
func TestArgument(t *testing.T) {
	t.Parallel()
	n, ctx := dist.Require(t).Node(0), t.Context()
	config := map[string]string{"version": "old", "a": "", "b": "", "c": ""}
	for range 5 {
		dist.Serve(ctx, n, configured, config)
	}
	n.Stop(ctx)
	config["version"] = "new"
	dist.Serve(ctx, n, configured, config)
	n.Restart(ctx)
	if got := answer(t, n); got != "new" {
		t.Errorf("the %s version answers", got)
	}
}

// None of these shutdowns may count as a crash.
//
//dist:nodes=3 ports=http
func TestShutdown(t *testing.T) {
	t.Parallel()
	c, ctx := dist.Require(t), t.Context()
	dist.Serve(ctx, c.Node(0), graceful, "serves in the foreground")
	dist.Serve(ctx, c.Node(1), graceful, "serves in the background")
	c.Node(2).Serve(ctx, fatal)
	for _, n := range c.Nodes() {
		n.Restart(ctx)
	}
}

var opened atomic.Bool

func opensSlowly(ctx context.Context) error {
	if err := exec.Command("true").Run(); err != nil {
		return err
	}
	opened.Store(true)
	return serve(ctx)
}

func isOpen(context.Context) error {
	if !opened.Load() {
		return os.ErrClosed
	}
	return nil
}

//dist:nodes=1 ports=http
func TestCallsWaitForRestart(t *testing.T) {
	t.Parallel()
	n := dist.Require(t).Node(0)
	n.Serve(t.Context(), opensSlowly)
	n.Kill()
	restarted, done := context.WithCancel(t.Context())
	go func() {
		defer done()
		n.Restart(t.Context())
	}()
	for restarted.Err() == nil {
		if err := n.Try().Do(t.Context(), isOpen); errors.Is(err, os.ErrClosed) {
			t.Error("a call has come before the server")
			<-restarted.Done()
		}
	}
}
