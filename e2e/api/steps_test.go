package api_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
)

func asTest(ctx context.Context, value string) (string, error) {
	t := dist.T(ctx)
	t.Setenv("DIST_TEST_T", value)
	file := t.TempDir() + "/file"
	if err := os.WriteFile(file, []byte(value), 0o600); err != nil {
		t.Fatal(err)
	}
	if other := t.TempDir() + "/file"; other == file || t.Failed() || dist.T(ctx) != t || t.Context().Err() != nil {
		t.Error("it is no testing.TB")
	}
	t.Log("said on the node")
	return t.Name(), nil
}

func env(ctx context.Context, key string) (string, error) { return os.Getenv(key), nil }

//dist:nodes=1
func TestT(t *testing.T) {
	n := dist.Require(t).Node(0)
	if name, err := dist.Call(t.Context(), n, asTest, "set"); err != nil || name != t.Name() {
		t.Errorf("got %q, %v", name, err)
	}
	if got, err := dist.Call(t.Context(), n, env, "DIST_TEST_T"); err != nil || got != "set" {
		t.Errorf("after the function has returned: %q, %v", got, err)
	}
	// What a node was told comes back with it.
	if _, err := dist.Restart(t.Context(), n, asTest, "again"); err != nil {
		t.Error(err)
	}
	if got, err := dist.Call(t.Context(), n, env, "DIST_TEST_T"); err != nil || got != "again" {
		t.Errorf("after the restart: %q, %v", got, err)
	}
}

func TestEventually(t *testing.T) {
	tries := 0
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if tries++; tries < 3 {
			t.Fatalf("try %d", tries)
		}
	})
	if tries != 3 {
		t.Errorf("%d tries, want 3", tries)
	}
}

func TestEventuallyReportsLastAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tries, r := 0, &fatalRecorder{TB: t}
		dist.Eventually(r, time.Second, func(t testing.TB) {
			tries++
			t.Errorf("try %d failed", tries)
		})
		if tries < 2 || !strings.Contains(r.message, fmt.Sprintf("try %d failed", tries)) || strings.Contains(r.message, "try 1 ") {
			t.Errorf("after %d tries: %q", tries, r.message)
		}
	})
}

// A fatalRecorder keeps the message of Fatalf, and lets the test go on.
type fatalRecorder struct {
	testing.TB
	message string
}

func (r *fatalRecorder) Fatalf(format string, args ...any) { r.message = fmt.Sprintf(format, args...) }

var errNotToday = errors.New("not today")

func init() { dist.RegisterErrors(errNotToday) }

// meetUnless has one node fail before the others' barrier.
func meetUnless(ctx context.Context, node int) (struct{}, error) {
	self := dist.Self(ctx)
	if self.Index() == node {
		return struct{}{}, errNotToday
	}
	return struct{}{}, self.Barrier(ctx, "all")
}

// A barrier fails for all nodes as soon as a function returns without reaching it, and the test sees that function's error
// first.
//
//dist:nodes=3
func TestBarrierAndFailure(t *testing.T) {
	c := dist.Require(t)
	for node := range 3 {
		_, err := dist.CallAll(t.Context(), c, meetUnless, node)
		all, _ := err.(interface{ Unwrap() []error })
		if all == nil || len(all.Unwrap()) != 3 {
			t.Fatalf("node-%d fails: %v", node+1, err)
		}
		first, second := all.Unwrap()[0], all.Unwrap()[1]
		if !errors.Is(first, errNotToday) || !strings.HasPrefix(err.Error(), first.Error()) || !strings.Contains(second.Error(), "its function failed: not today") {
			t.Errorf("node-%d fails: %v\n%v", node+1, err, second)
		}
	}
	if _, err := dist.CallAll(t.Context(), c, meetUnless, -1); err != nil {
		t.Errorf("when nobody fails: %v", err)
	}
}

//dist:nodes=3
func TestLeave(t *testing.T) {
	c := dist.Require(t)
	gone := c.Node(1)
	waits := make(chan error)
	go func() {
		_, err := dist.CallNodes(t.Context(), []*dist.Node{c.Node(0), c.Node(2)}, meetUnless, -1)
		waits <- err
	}()
	c.Leave(gone) // before or after the others have come
	if err := <-waits; err != nil {
		t.Error(err)
	}
	gone.Kill()
	if _, err := dist.CallNodes(t.Context(), []*dist.Node{c.Node(0), c.Node(2)}, meetUnless, -1); err != nil {
		t.Error(err)
	}
}

type tick struct{ N int }

func ticks(ctx context.Context, n int) (struct{}, error) {
	for i := range n {
		if err := dist.Emit(ctx, tick{i}); err != nil {
			return struct{}{}, err
		}
	}
	return struct{}{}, dist.Emit(ctx, fmt.Sprint(n, " ticks"))
}

//dist:nodes=1
func TestEvents(t *testing.T) {
	testenv.NeedExtended(t)
	n := dist.Require(t).Node(0)
	const most = 1024
	if _, err := dist.Call(t.Context(), n, ticks, most); err != nil {
		t.Fatal(err)
	}
	short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := dist.Call(short, n, ticks, 1); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("more than the test has room for: %v", err)
	}
	waits := make(chan error)
	go func() {
		_, err := dist.Call(t.Context(), n, ticks, 1)
		waits <- err
	}()
	next := 0
	for e := range dist.Events[tick](t.Context(), n) {
		if e.N != next%most {
			t.Fatalf("tick %d is %d", next, e.N)
		}
		if next++; next > most {
			break
		}
	}
	if err := <-waits; err != nil {
		t.Error(err)
	}
	if err := n.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	var texts []string
	for text := range dist.Events[string](t.Context(), n) {
		texts = append(texts, text)
	}
	if len(texts) != 2 || texts[1] != "1 ticks" {
		t.Errorf("of another type: %q", texts)
	}
}

func print(_ context.Context, line string) (struct{}, error) {
	fmt.Println(line)
	return struct{}{}, nil
}

func printAndExit(_ context.Context, line string) (struct{}, error) {
	fmt.Println(line)
	os.Exit(3)
	return struct{}{}, nil
}

//dist:nodes=1
func TestWaitLog(t *testing.T) {
	n, ctx := dist.Require(t).Node(0), t.Context()
	go dist.Call(ctx, n, print, "ready on 7")
	if line, err := n.WaitLog(ctx, `ready on \d`); err != nil || line != "ready on 7" {
		t.Errorf("got %q, %v", line, err)
	}
	if _, err := n.WaitLog(ctx, `(`); err == nil {
		t.Error("a pattern that is none is taken")
	}
	n.Restart(ctx)
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	if line, err := n.WaitLog(short, `ready`); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a line of the process before: %q, %v", line, err)
	}
	go dist.Call(ctx, n, printAndExit, "last words")
	if _, err := n.WaitLog(ctx, `ready`); !errors.As(err, new(*dist.LostError)) {
		t.Errorf("the process has ended: %v", err)
	}
	n.Wait(ctx)
	if line, err := n.WaitLog(ctx, `last`); err != nil || line != "last words" {
		t.Errorf("got %q, %v", line, err)
	}
}
