package suite

//go:generate go run github.com/distkit/dist/cmd/distgen

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/nemesis"
)

func collatz(_ context.Context, n int) (int, error) { return OnlyOnNodes(n), nil }

func pid(ctx context.Context, _ struct{}) (int, error) { return os.Getpid(), nil }

func say(ctx context.Context, text string) (struct{}, error) {
	fmt.Println(text)
	return struct{}{}, nil
}

func exitSoon(ctx context.Context, code int) (struct{}, error) {
	go func() {
		<-ctx.Done() // when the call has returned
		fmt.Println("leaving behind the test's back")
		os.Exit(code)
	}()
	return struct{}{}, nil
}

// killSoon has the node killed while the test is ending, or has just ended.
func killSoon(ctx context.Context, _ struct{}) (struct{}, error) {
	go func() {
		<-ctx.Done()
		syscall.Kill(os.Getpid(), syscall.SIGKILL)
	}()
	return struct{}{}, nil
}

func cleanupPanics(ctx context.Context, _ struct{}) (struct{}, error) {
	dist.Self(ctx).Cleanup(func() { panic("no way to clean up") })
	return struct{}{}, nil
}

func cleanupExits(ctx context.Context, _ struct{}) (struct{}, error) {
	dist.Self(ctx).Cleanup(func() {
		fmt.Println("leaving with nothing cleaned up")
		os.Exit(0)
	})
	return struct{}{}, nil
}

var shared int

func race(ctx context.Context, _ struct{}) (struct{}, error) {
	done := make(chan bool)
	go func() { shared++; close(done) }()
	shared++
	<-done
	return struct{}{}, nil
}

func spawn(ctx context.Context, session bool) (int, error) {
	cmd := exec.Command("sleep", "3600")
	if session {
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	}
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	return cmd.Process.Pid, nil
}

// nothingStarted fails if a process or a file of a cluster is there.
func nothingStarted(t *testing.T) {
	left, _ := filepath.Glob(filepath.Join(os.TempDir(), "dist-*"))
	children, _ := filepath.Glob("/proc/self/task/*/children")
	for _, c := range children {
		if b, _ := os.ReadFile(c); len(strings.TrimSpace(string(b))) > 0 {
			left = append(left, "process "+string(b))
		}
	}
	if len(left) > 0 {
		t.Errorf("there is %q", left)
	}
}

func TestPlain(t *testing.T) { nothingStarted(t) }

//dist:nodes=3
func TestThree(t *testing.T) {
	c := dist.Require(t)
	got, err := dist.CallAll(t.Context(), c, collatz, 7)
	if err != nil || fmt.Sprint(got) != "[22 22 22]" {
		t.Fatal(got, err)
	}
}

//dist:nodes=2 ports=a
func TestTwo(t *testing.T) {
	c := dist.Require(t)
	if c.Size() != 2 {
		t.Errorf("%d nodes", c.Size())
	}
}

//dist:nodes=2
func TestParallelA(t *testing.T) { parallel(t) }

//dist:nodes=2
func TestParallelB(t *testing.T) { parallel(t) }

//dist:nodes=2
func TestParallelC(t *testing.T) { parallel(t) }

var holders atomic.Int32

func parallel(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	holders.Add(1)
	defer holders.Add(-1)
	pids, err := dist.CallAll(t.Context(), c, pid, struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	for i, n := range c.Nodes() {
		if n.PID() != pids[i] {
			t.Errorf("%s is process %d, and says %d", n.Name(), n.PID(), pids[i])
		}
	}
}

//dist:nodes=2
func TestFailing(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.Call(t.Context(), c.Node(1), say, "the reason is in the log"); err != nil {
		t.Fatal(err)
	}
	t.Fatal("as intended")
}

//dist:nodes=1
func TestScreenCleared(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.Call(t.Context(), c.Node(0), say, "\x1b[2J\x1b[31mred\a words"); err != nil {
		t.Fatal(err)
	}
	t.Fatal("as intended")
}

//dist:nodes=2
func TestOverdue(t *testing.T) {
	c := dist.Require(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second) // enough for the function to start
	defer cancel()
	_, err := dist.Call(ctx, c.Node(1), block, struct{}{})
	t.Fatal(err)
}

//dist:nodes=1
func TestNodeLeaves(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.Call(t.Context(), c.Node(0), exitSoon, 5); err != nil {
		t.Fatal(err)
	}
	for c.Node(0).Running() {
		time.Sleep(time.Millisecond)
	}
}

// exitLater has a node end when a file is there, and have no goroutine until then.
func exitLater(_ context.Context, file string) (struct{}, error) {
	var look func()
	look = func() {
		if _, err := os.Stat(file); err == nil {
			os.Exit(5)
		}
		time.AfterFunc(10*time.Millisecond, look)
	}
	look()
	return struct{}{}, nil
}

//dist:nodes=1 reuse
func TestNodeLeavesLater(t *testing.T) {
	file := filepath.Join(t.TempDir(), "now")
	t.Run("left", func(t *testing.T) {
		if _, err := dist.Call(t.Context(), dist.Require(t).Node(0), exitLater, file); err != nil {
			t.Fatal(err)
		}
	})
	t.Run("found", func(t *testing.T) {
		n := dist.Require(t).Node(0)
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		for end := time.Now().Add(20 * time.Second); n.Running() && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
	})
}

func checked(t testing.TB, ok bool) {
	t.Helper()
	if !ok {
		t.Fatal("this node is wrong")
	}
}

// assertAll has one node fail while the others wait for it.
func assertAll(ctx context.Context, wrong int) (struct{}, error) {
	t, self := dist.T(ctx), dist.Self(ctx)
	t.Log("is here")
	checked(t, self.Index() != wrong)
	self.Barrier(ctx, "all are right")
	fmt.Println("went on")
	return struct{}{}, nil
}

//dist:nodes=5
func TestNodeAsserts(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.CallAll(t.Context(), c, assertAll, 2); err == nil {
		t.Error("CallAll has no error")
	} else {
		t.Logf("then: %v", err)
	}
}

// The assertion of a node fails the test, whatever that does with the error of the call.
//
//dist:nodes=1
func TestEventuallyOnNode(t *testing.T) {
	dist.Call(t.Context(), dist.Require(t).Node(0), never, struct{}{})
}

func never(ctx context.Context, _ struct{}) (struct{}, error) {
	dist.Eventually(dist.T(ctx), 20*time.Millisecond, func(t testing.TB) {
		t.Error("not enough")
	})
	return struct{}{}, nil
}

// sayMuch prints something that matters, and much more when the node ends.
func sayMuch(ctx context.Context, _ struct{}) (struct{}, error) {
	fmt.Println("what explains the failure")
	dist.Self(ctx).Cleanup(func() {
		for i := range 100 {
			fmt.Println("cleaning up", i)
		}
	})
	return struct{}{}, nil
}

// TestLastWords has one node that is gone, and two that explain why the test fails.
//
//dist:nodes=3
func TestLastWords(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.CallAll(t.Context(), c, sayMuch, struct{}{}); err != nil {
		t.Fatal(err)
	}
	c.Node(0).Kill()
	t.Error("failed on purpose")
}

//dist:nodes=2
func TestNodeLeavesAndRestarts(t *testing.T) {
	c := dist.Require(t)
	for i, n := range c.Nodes() {
		if _, err := dist.Call(t.Context(), n, exitSoon, 5+i); err != nil {
			t.Fatal(err)
		}
		for n.Running() {
			time.Sleep(time.Millisecond)
		}
		if i == 1 { // of this one the test knows
			if _, err := dist.Call(t.Context(), n, exitSoon, 0); err == nil {
				t.Error("a node that has left answers")
			}
		}
		if err := n.Restart(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := n.Restart(t.Context()); err != nil { // nothing new
			t.Fatal(err)
		}
	}
}

//dist:nodes=1
func TestNodeLeavesAndIsMissed(t *testing.T) {
	n := dist.Require(t).Node(0)
	if _, err := dist.Call(t.Context(), n, exitSoon, 5); err != nil {
		t.Fatal(err)
	}
	for n.Running() {
		time.Sleep(time.Millisecond)
	}
	if _, err := dist.Call(t.Context(), n, exitSoon, 0); err == nil {
		t.Error("a node that has left answers")
	}
	n.Wait(t.Context())
	if err := n.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// TestKilledBeforeRestart: the node has gone, or is about to, when it is stopped.
//
//dist:nodes=1
func TestKilledBeforeRestart(t *testing.T) {
	n := dist.Require(t).Node(0)
	p, err := os.FindProcess(n.PID())
	if err == nil {
		err = p.Kill()
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
}

//dist:nodes=1
func TestKilledAtTheEnd(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.Call(t.Context(), c.Node(0), killSoon, struct{}{}); err != nil {
		t.Fatal(err)
	}
}

//dist:nodes=1
func TestCleanupPanics(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.Call(t.Context(), c.Node(0), cleanupPanics, struct{}{}); err != nil {
		t.Fatal(err)
	}
}

//dist:nodes=1
func TestCleanupExits(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.Call(t.Context(), c.Node(0), cleanupExits, struct{}{}); err != nil {
		t.Fatal(err)
	}
}

//dist:nodes=1
func TestRace(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.Call(t.Context(), c.Node(0), race, struct{}{}); err != nil {
		t.Fatal(err)
	}
}

//dist:nodes=1
func TestRaceThenKill(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.Call(t.Context(), c.Node(0), race, struct{}{}); err != nil {
		t.Fatal(err)
	}
	c.Node(0).Kill()
}

// TestHang tells which processes there are, and then hangs.
//
//dist:nodes=3
func TestHang(t *testing.T) {
	c := dist.Require(t)
	nodes, err := dist.CallAll(t.Context(), c, pid, struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	all := []int{}
	for i, n := range c.Nodes() {
		child, err := dist.Call(t.Context(), n, spawn, i == 0)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, nodes[i], child)
	}
	c.Node(1).Pause()
	tell(t, all)
	if os.Getenv("SUITE_PANIC") != "" {
		panic("the test panics")
	}
	<-time.After(time.Hour)
}

// tell has whoever runs this know of processes.
func tell(t *testing.T, pids []int) {
	t.Helper()
	b, err := json.Marshal(pids)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(os.Getenv("SUITE_PIDS")+".tmp", b, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(os.Getenv("SUITE_PIDS")+".tmp", os.Getenv("SUITE_PIDS")); err != nil {
		t.Fatal(err)
	}
}

// TestLost waits for a node whose machine goes away.
//
//dist:nodes=2
func TestLost(t *testing.T) {
	n := dist.Require(t).Node(0)
	tell(t, []int{})
	_, err := dist.Call(t.Context(), n, block, struct{}{})
	t.Error(err)
}

func block(ctx context.Context, _ struct{}) (struct{}, error) { return struct{}{}, waitForever() }

func waitForever() error { <-make(chan error); return nil }

// deafen keeps the only processor from everybody else in a process that is never
// interrupted if GODEBUG says so: Go does not know that this waits.
func deafen(ctx context.Context, _ struct{}) (struct{}, error) {
	runtime.GOMAXPROCS(1)
	for {
		syscall.RawSyscall6(syscall.SYS_PSELECT6, 0, 0, 0, 0, 0, 0)
	}
}

// TestStuck waits for all of its nodes, none of which is ever going to answer.
//
//dist:nodes=4
func TestStuck(t *testing.T) {
	c := dist.Require(t)
	go dist.Call(t.Context(), c.Node(0), block, struct{}{})
	if os.Getenv("SUITE_DEAF") != "" {
		go dist.Call(t.Context(), c.Node(1), deafen, struct{}{})
	}
	c.Node(2).Pause()
	dist.Call(t.Context(), c.Node(2), block, struct{}{})
}

func cleanupBlocks(ctx context.Context, _ struct{}) (struct{}, error) {
	dist.Self(ctx).Cleanup(func() { waitForever() })
	return struct{}{}, nil
}

// TestLeaves has a node that could serve again, but for a goroutine.
//
//dist:nodes=1 reuse
func TestLeaves(t *testing.T) {
	if _, err := dist.Call(t.Context(), dist.Require(t).Node(0), leaveGoroutine, struct{}{}); err != nil {
		t.Fatal(err)
	}
}

func leaveGoroutine(context.Context, struct{}) (struct{}, error) {
	fmt.Println("it goes on")
	go waitForever()
	return struct{}{}, nil
}

//dist:nodes=2
func TestCleanupBlocks(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.Call(t.Context(), c.Node(1), cleanupBlocks, struct{}{}); err != nil {
		t.Fatal(err)
	}
}

// meet has all other nodes connected to the first, which then dies.
func meet(ctx context.Context, _ struct{}) (struct{}, error) {
	self := dist.Self(ctx)
	if self.Index() > 0 {
		var conn net.Conn
		var err error
		for { // until it listens
			if conn, err = net.Dial("tcp", self.Addrs("a")[0]); err == nil || ctx.Err() != nil {
				break
			}
			time.Sleep(time.Millisecond)
		}
		if err != nil {
			return struct{}{}, err
		}
		_, err = conn.Read(make([]byte, 1))
		return struct{}{}, err
	}
	ln, err := self.Listen("a")
	if err != nil {
		return struct{}{}, err
	}
	var conns []net.Conn
	for range self.Size() - 1 {
		conn, err := ln.Accept()
		if err != nil {
			return struct{}{}, err
		}
		conns = append(conns, conn)
	}
	go panic("the first of them")
	select {}
}

//dist:nodes=3 ports=a
func TestOneCrash(t *testing.T) {
	c := dist.Require(t)
	_, err := dist.CallAll(t.Context(), c, meet, struct{}{})
	if lost := (*dist.LostError)(nil); !errors.As(err, &lost) || lost.Node != "node-1" {
		t.Errorf("not lost: %v", err)
	}
	t.Error(err)
}

//dist:nodes=2 min=1
func TestAgain(t *testing.T) {
	c := dist.Require(t)
	t.Run("sub", func(t *testing.T) {
		if d := dist.Require(t, dist.Nodes(2)); d.ID() != c.ID() {
			t.Error("a subtest got a cluster of its own")
		}
	})
	t.Run("conflict", func(t *testing.T) {
		dist.Require(t, dist.Nodes(1))
	})
}

// These are run with a limit of two nodes.

//dist:nodes=3
func TestTooLarge(t *testing.T) { dist.Require(t) }

//dist:nodes=6 min=2
func TestReduced(t *testing.T) {
	if c := dist.Require(t); c.Size() != 2 {
		t.Errorf("%d nodes", c.Size())
	}
}

// Of four nodes, three start.
//
//dist:nodes=4 min=2
func TestPartOfFour(t *testing.T) {
	if c := dist.Require(t); c.Size() != 3 {
		t.Errorf("%d nodes", c.Size())
	}
}

//dist:nodes=3 optional
func TestOptional(t *testing.T) { dist.Require(t) }

//dist:nodes=1
func TestBeforeParallel(t *testing.T) {
	dist.Require(t)
	t.Parallel()
}

//dist:nodes=1
func TestMistakes(t *testing.T) {
	c := dist.Require(t)
	n := c.Node(0)
	x := 1
	calls := map[string]func() error{
		"closure": func() error {
			_, err := dist.Call(t.Context(), n, func(context.Context, int) (int, error) { return x, nil }, 1)
			return err
		},
		"method value": func() error {
			_, err := dist.Call(t.Context(), n, thing{}.method, 1)
			return err
		},
		"unregistered": func() error {
			// A helper package's function, through a variable that nobody follows.
			_, err := dist.Call(t.Context(), n, Hidden, 1)
			return err
		},
		"channel": func() error {
			_, err := dist.Call(t.Context(), n, takesChannel, make(chan int))
			return err
		},
	}
	for what, call := range calls {
		err := call()
		if err == nil {
			t.Errorf("%s: no error", what)
			continue
		}
		line, _, _ := strings.Cut(err.Error(), "\n")
		fmt.Printf("%s: %s\n", what, line)
	}
	c.Addrs("nowhere")
	n.Addr("nowhere")
}

// A chain may lead back to itself, and then cannot be encoded.
type chain struct{ Next *chain }

func follow(context.Context, *chain) (int, error) { return 0, nil }

// TestIgnored looks at no error. The subtests whose names begin with "try" pass.
//
//dist:nodes=1
func TestIgnored(t *testing.T) {
	literal := func(context.Context, int) (int, error) { return 0, nil }
	loop := new(chain)
	loop.Next = loop
	for name, act := range map[string]func(context.Context, *dist.Cluster){
		"call":     func(ctx context.Context, c *dist.Cluster) { dist.Call(ctx, c.Node(0), literal, 1) },
		"all":      func(ctx context.Context, c *dist.Cluster) { dist.CallAll(ctx, c, Hidden, 1) },
		"nodes":    func(ctx context.Context, c *dist.Cluster) { dist.CallNodes(ctx, c.Nodes(), follow, loop) },
		"restart":  func(ctx context.Context, c *dist.Cluster) { dist.Restart(ctx, c.Node(0), literal, 1) },
		"nil-node": func(ctx context.Context, _ *dist.Cluster) { dist.Call(ctx, nil, follow, nil) },
		"nil-all":  func(ctx context.Context, _ *dist.Cluster) { dist.CallAll(ctx, nil, follow, nil) },
		"fault":    func(ctx context.Context, c *dist.Cluster) { c.Node(0).Failpoint(ctx, "a", "panic") },
		"elsewhere": func(ctx context.Context, c *dist.Cluster) {
			var wg sync.WaitGroup
			wg.Go(func() {
				c.Node(0).Failpoint(ctx, "a", "panic")
				fmt.Println("the goroutine goes on")
			})
			wg.Wait()
			dist.CallAll(ctx, c, follow, nil)
		},
		"try-call":  func(ctx context.Context, c *dist.Cluster) { dist.Call(ctx, c.Node(0).Try(), literal, 1) },
		"try-fault": func(ctx context.Context, c *dist.Cluster) { c.Node(0).Try().Failpoint(ctx, "a", "panic") },
	} {
		t.Run(name, func(t *testing.T) {
			act(t.Context(), dist.Require(t))
			fmt.Println(name, "has returned")
		})
	}
}

// TestBubble does all that a test can do to a cluster where none of it can be done. Whatever
// began in there would end the test binary.
//
//dist:nodes=2 ports=a
func TestBubble(t *testing.T) {
	c := dist.Require(t)
	n := c.Node(0)
	_ = (*dist.Cluster).Partition
	acts := map[string]func(context.Context) error{
		"call":       func(ctx context.Context) error { _, err := dist.Call(ctx, n, collatz, 7); return err },
		"call all":   func(ctx context.Context) error { _, err := dist.CallAll(ctx, c, collatz, 7); return err },
		"healthy":    c.WaitHealthy,
		"barrier":    func(ctx context.Context) error { return c.Barrier(ctx, "b") },
		"join":       func(context.Context) error { return c.Join("b") },
		"goroutines": func(ctx context.Context) error { _, err := n.Goroutines(ctx); return err },
		"profile":    func(ctx context.Context) error { _, err := n.Profile(ctx, "heap", 0); return err },
		"kill":       func(context.Context) error { return n.Kill() },
		"pause":      func(context.Context) error { return n.Pause() },
		"resume":     func(context.Context) error { return n.Resume() },
		"stop":       n.Stop,
		"restart":    n.Restart,
		"isolate":    func(context.Context) error { return c.Isolate(n) },
		"heal":       func(context.Context) error { return c.Heal() },
		"sever":      func(context.Context) error { return c.Link(n, c.Node(1)).Sever() },
		"reset":      func(context.Context) error { return c.Link(n, c.Node(1)).Reset() },
		"nemesis": func(context.Context) error {
			return nemesis.Run(t, c, nemesis.Options{Rounds: 1}, nemesis.Kill(nemesis.Any))
		},
	}
	synctest.Test(t, func(t *testing.T) {
		for what, act := range acts {
			err := act(t.Context())
			line, _, _ := strings.Cut(fmt.Sprint(err), "\n")
			fmt.Printf("%s: %s\n", what, line)
		}
		if !n.Running() || n.PID() == 0 {
			t.Error("the node has ended")
		}
	})
	if _, err := dist.Call(t.Context(), n.Try(), collatz, 7); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}

//dist:nodes=1
func TestBubbleRequire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { dist.Require(t) })
}

type thing struct{}

func (thing) method(context.Context, int) (int, error) { return 0, nil }

func takesChannel(context.Context, chan int) (int, error) { return 0, nil }

// writeOn writes files into a directory until the node ends, and ends it if that fails.
func writeOn(_ context.Context, dir string) (struct{}, error) {
	go func() {
		for i := 0; ; i++ {
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i%100)), nil, 0o600); err != nil {
				fmt.Println(err)
				os.Exit(5)
			}
		}
	}()
	return struct{}{}, nil
}

//dist:nodes=2
func TestTempDir(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.CallAll(t.Context(), c, writeOn, t.TempDir()); err != nil {
		t.Fatal(err)
	}
}

// A spec is what ginkgo passes to its specs: a testing.TB with a sentence for a name.
type spec struct {
	testing.TB
	name string
}

func (s spec) Name() string { return s.name }

//dist:nodes=2
func TestSpecs(t *testing.T) {
	done := make(chan bool)
	go func() { // as ginkgo does
		defer close(done)
		c := dist.Require(spec{t, "a thing and/or two"})
		if again := dist.Require(spec{t, "a thing and/or two"}); again.ID() != c.ID() || c.Size() != 2 {
			t.Errorf("%d nodes, and then another cluster", c.Size())
		}
	}()
	<-done
}

type methods struct{ t *testing.T }

func (m methods) SetupSuite() { dist.Require(m.t, dist.Nodes(2)) }

// TestMethods asks for a cluster where distgen does not see it, as a suite of testify does.
func TestMethods(t *testing.T) { reflect.ValueOf(methods{t}).MethodByName("SetupSuite").Call(nil) }

//dist:nodes=2
func FuzzSeeds(f *testing.F) {
	c := dist.Require(f)
	f.Add(1)
	f.Add(2)
	f.Fuzz(func(t *testing.T, n int) {
		if _, err := dist.Call(t.Context(), c.Node(0), collatz, n); err != nil {
			t.Fatal(err)
		}
	})
}

//dist:nodes=1
func FuzzInside(f *testing.F) {
	f.Add(1)
	f.Fuzz(func(t *testing.T, n int) { dist.Require(t) })
}

//dist:nodes=2
func BenchmarkCall(b *testing.B) {
	c := dist.Require(b)
	for b.Loop() {
		if _, err := dist.Call(b.Context(), c.Node(0), collatz, 1); err != nil {
			b.Fatal(err)
		}
	}
}

//dist:nodes=1 ports=a
func TestHostileDirectory(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.Call(t.Context(), c.Node(0), listen, struct{}{}); err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", c.Node(0).Addr("a"))
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
}

func listen(ctx context.Context, _ struct{}) (struct{}, error) {
	_, err := dist.Self(ctx).Listen("a")
	return struct{}{}, err
}

// TestNetworkMistakes does what cannot be done to a network, each thing for a
// reason that the test's log has.
//
//dist:nodes=2 ports=a
func TestNetworkMistakes(t *testing.T) {
	c := dist.Require(t)
	var wg sync.WaitGroup
	wg.Go(func() { networkMistakes(t, c) }) // on the test's goroutine, the first would be the last
	wg.Wait()
}

func networkMistakes(t *testing.T, c *dist.Cluster) {
	a, b := c.Node(0), c.Node(1)
	for what, err := range map[string]error{
		"one group":     c.Partition(c.Nodes()),
		"no groups":     c.Partition(),
		"twice":         c.Partition([]*dist.Node{a}, []*dist.Node{a, b}),
		"nil":           c.Isolate(nil),
		"itself":        c.Link(a, a).Cut(),
		"loss":          c.Link(a, b).Loss(0.5),
		"more than all": c.Link(a, b).Loss(1.5),
		"negative":      c.Link(a, b).Delay(-1, 0),
		"endless":       c.Link(a, b).Delay(0, 1<<62),
		"no bandwidth":  c.Link(a, b).Both().Bandwidth(-1),
		"link to nil":   c.Link(a, nil).Both().Cut(),
		"heal yourself": c.Link(b, b).Heal(),
		"replies":       c.Link(a, b).Replies().Sever(),
		"client to nil": c.Client().Link(nil).Replies().Cut(),
	} {
		if err == nil {
			t.Errorf("%s: no error", what)
		}
	}
}

func listenAt(ctx context.Context, _ struct{}) (string, error) {
	s := dist.Self(ctx)
	l, err := s.Listen("a")
	if err != nil {
		return "", err
	}
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			s.Cleanup(func() { c.Close() })
		}
	}()
	return s.ListenAddr("a"), nil
}

func dialTo(ctx context.Context, addr string) (struct{}, error) {
	c, err := net.Dial("tcp", addr)
	if err == nil {
		dist.Self(ctx).Cleanup(func() { c.Close() })
	}
	return struct{}{}, err
}

// TestNetworkPast has a node dial what another one binds.
//
//dist:nodes=2 ports=a
func TestNetworkPast(t *testing.T) {
	c := dist.Require(t)
	addr, err := dist.Call(t.Context(), c.Node(1), listenAt, struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := dist.Call(t.Context(), c.Node(0), dialTo, addr); err != nil {
		t.Fatal(err)
	}
	if err := c.Isolate(c.Node(0)); err == nil {
		t.Error("no error")
	}
}

// TestNetworkForeign isolates a node of another cluster.
//
//dist:nodes=2 ports=a
func TestNetworkForeign(t *testing.T) {
	nodes := make(chan *dist.Node, 1)
	t.Run("one", func(t *testing.T) { nodes <- dist.Require(t).Node(0) })
	t.Run("two", func(t *testing.T) { dist.Require(t).Isolate(<-nodes) })
}

// TestNetworkNoPorts has nothing to part.
//
//dist:nodes=2
func TestNetworkNoPorts(t *testing.T) {
	c := dist.Require(t)
	c.Isolate(c.Node(0))
}

// processes are those that this one has started of its own executable.
func processes(t *testing.T) (pids []int) {
	t.Helper()
	self, err := os.Stat("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	all, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range all {
		stat, err := os.ReadFile(name)
		if err != nil {
			continue // ended
		}
		var parent int
		fmt.Sscanf(string(stat)[strings.LastIndexByte(string(stat), ')')+1:], " %s %d", new(string), &parent)
		exe, err := os.Stat(filepath.Join(filepath.Dir(name), "exe"))
		if err != nil || parent != os.Getpid() || !os.SameFile(exe, self) {
			continue
		}
		var pid int
		fmt.Sscanf(name, "/proc/%d/", &pid)
		pids = append(pids, pid)
	}
	return pids
}

// TestNetworkSpares has as many processes as its nodes take, and none that are of
// no use to it: the switch of networks is one more.
//
//dist:nodes=3 ports=a
func TestNetworkSpares(t *testing.T) {
	t.Logf("%d processes with no cluster", len(processes(t)))
	c := dist.Require(t)
	t.Logf("%d processes for %d nodes", len(processes(t)), c.Size())
	if err := c.Isolate(c.Node(0)); err != nil {
		t.Error(err)
	}
	t.Logf("%d processes in the end", len(processes(t)))
}

// TestNetworkGone isolates a node when the process that has the networks is gone.
//
//dist:nodes=2 ports=a
func TestNetworkGone(t *testing.T) {
	c := dist.Require(t)
	for _, pid := range processes(t) {
		if pid != c.Node(0).PID() && pid != c.Node(1).PID() {
			syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	if err := c.Isolate(c.Node(0)); err == nil {
		t.Error("no error")
	}
}

// askOf is the answer to a line.
func askOf(ctx context.Context, addr string) (string, error) {
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return "", err
	}
	defer c.Close()
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	fmt.Fprintln(c, "hello")
	return bufio.NewReader(c).ReadString('\n')
}

// TestNetworkHost has nodes reach what this machine has on its loopback
// interface, and be told where there is nothing.
//
//dist:nodes=2 ports=a
func TestNetworkHost(t *testing.T) {
	t.Setenv("DIST_ACCEPT_GAPS", "idle")
	c := dist.Require(t)
	if err := c.Isolate(c.Node(0)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		for _, n := range c.Nodes() {
			there := os.Getenv("HOST_THERE")
			_, port, _ := net.SplitHostPort(there)
			for _, addr := range []string{there, "localhost:" + port} {
				if got, err := dist.Call(t.Context(), n, askOf, addr); err != nil || got != "the host's hello\n" {
					t.Errorf("%s: %q, %v", n.Name(), got, err)
				}
			}
			if _, err := dist.Call(t.Context(), n, askOf, os.Getenv("HOST_NOBODY")); err == nil || !strings.Contains(err.Error(), "connection refused") {
				t.Errorf("%s, where nobody listens: %v", n.Name(), err)
			}
		}
		if err := c.Node(0).Restart(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// parter hides from distgen that a test parts its network.
type parter interface {
	Isolate(*dist.Node) error
	Heal() error
}

//dist:nodes=2 ports=a
func TestNetworkUnseen(t *testing.T) {
	c := dist.Require(t)
	if err := parter(c).Isolate(c.Node(0)); err == nil {
		t.Error("no error")
	}
}

// TestNetworkSeen says by name what it hides.
//
//dist:nodes=2 ports=a
func TestNetworkSeen(t *testing.T) {
	t.Setenv("DIST_ACCEPT_GAPS", "idle")
	c := dist.Require(t)
	_ = c.Isolate
	if err := parter(c).Isolate(c.Node(0)); err != nil {
		t.Error(err)
	}
	if err := parter(c).Heal(); err != nil {
		t.Error(err)
	}
}
