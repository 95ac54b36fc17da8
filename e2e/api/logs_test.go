package api_test

import (
	"context"
	"errors"
	"testing"

	"github.com/distkit/dist"
)

//dist:nodes=2 group=early
//dist:nodes=1 group=joiner late
func TestWatchLog(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	a, b, late := c.Node(0), c.Node(1), c.Node(2)
	say := func(n *dist.Node, line string) {
		t.Helper()
		if _, err := dist.Call(ctx, n, print, line); err != nil {
			t.Fatal(err)
		}
	}
	want := func(w *dist.LogWatch, node *dist.Node, line string) {
		t.Helper()
		if n, got, err := w.Next(ctx); n != node || got != line || err != nil {
			t.Fatalf("got %q, %v; want %q of %s", got, err, line, node.Name())
		}
	}
	say(b, "term 1")
	if n, line, err := c.WaitLog(ctx, "^term"); n != b || line != "term 1" || err != nil {
		t.Errorf("a line from before the call: %q, %v", line, err)
	}
	all, one := c.WatchLog("^term"), b.WatchLog("^term")
	say(a, "term 2")
	a.Kill()
	want(all, a, "term 2")
	say(b, "term 3")
	b.Restart(ctx)
	say(b, "term 4")
	for _, w := range []*dist.LogWatch{all, one} {
		want(w, b, "term 3")
		want(w, b, "term 4")
	}
	late.Restart(ctx)
	say(late, "term 5")
	want(all, late, "term 5")

	b.Kill()
	if _, _, err := one.Next(ctx); !errors.As(err, new(*dist.LostError)) {
		t.Errorf("its only node is down: %v", err)
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	if _, _, err := all.Next(ended); !errors.Is(err, context.Canceled) {
		t.Errorf("one of its nodes runs: %v", err)
	}
	if _, _, err := c.WatchLog("(").Next(ctx); err == nil {
		t.Error("a bad pattern is accepted")
	}
}
