package explore

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist"
)

func idle(context.Context, *dist.Node) error { return nil }

// A diary lists what the functions of a test were called for.
type diary struct {
	mu      sync.Mutex
	entries []string
}

func (d *diary) add(entry string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.entries = append(d.entries, entry)
}

//dist:nodes=2
func TestActionsAreStepsWithAnUndo(t *testing.T) {
	t.Parallel()
	var d diary
	// The undo of the first step fails for as long as node-2 is down, which outlasts the second action.
	o := replaySteps(t, `
		{"kind":"action","action":"compact","nodes":["all"]},
		{"healed":true,"kind":"action","action":"fail","nodes":["node-1"]},
		{"healed":true,"kind":"kill","nodes":["node-2"],"until":{"new":"gate"}},
		{"then":true,"kind":"action","action":"drain","nodes":["node-1"]},
		{"then":true,"kind":"action","action":"compact","nodes":["node-1"]}`, func(t *T) {
		c := dist.Require(t)
		var refusals atomic.Int32
		t.Faults(c, Started(idle),
			Role("gate", func(context.Context) (*dist.Node, error) { return c.Node(min(int(refusals.Load())/2, 1)), nil }),
			Action("compact", func(_ context.Context, n *dist.Node) error {
				d.add("compact " + n.Name())
				return nil
			}),
			Action("fail", func(context.Context, *dist.Node) error { return errors.New("no leader") }),
			Action("drain", func(ctx context.Context, n *dist.Node) error {
				Undo(ctx, func(context.Context) error {
					if refusals.Add(1) <= 2 {
						return errors.New("no quorum")
					}
					d.add("undo, with node-2 running: " + strconv.FormatBool(c.Node(1).Running()))
					return nil
				})
				return n.Stop(ctx)
			}))
		wantOps(t, c, "stop restart", "kill restart")
	})
	wantVerdict(t, o, passed, "")
	if got, want := strings.Join(d.entries, "; "), "compact node-1; compact node-2; undo, with node-2 running: true"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if o.hits["compact"] != 2 || o.hits["fail"] != 0 || o.hits["drain"] != 1 || o.missed[1] == "" || o.missed[4] == "" {
		t.Errorf("hits: %v; missed: %v", o.hits, o.missed)
	}
	var all coverage
	all.add(o)
	if got, want := all.details(), "excused: 1 action ended with an error\n  the last of fail: no leader\n"; !strings.Contains(got, want) {
		t.Errorf("the summary lacks %q:%s", want, got)
	}
}

//dist:nodes=1
func TestHungActionIsNamed(t *testing.T) {
	t.Parallel()
	var trace string
	replaySteps(t, `{"kind":"action","action":"compact","nodes":["node-1"]}`, func(t *T) {
		t.Faults(dist.Require(t), Started(idle), Action("compact", func(context.Context, *dist.Node) error {
			var watcher sync.WaitGroup
			watcher.Go(func() { trace = t.stack() })
			watcher.Wait()
			return nil
		}))
		if after := t.stack(); strings.Contains(after, "has not returned") {
			trace = ""
		}
	})
	if !strings.HasPrefix(trace, "action compact has not returned") || !strings.Contains(trace, "TestHungActionIsNamed.func1.1(") {
		t.Errorf("only a trial that waits for an action should be explained by that action's stack:\n%s", trace)
	}
}

func resign(context.Context) error {
	os.Exit(1)
	return nil
}

//dist:nodes=1
func TestOnlyAnnouncedExitsAreNoCrashes(t *testing.T) {
	t.Parallel()
	for announced, want := range map[bool]verdict{true: passed, false: failed} {
		o := replaySteps(t, `{"kind":"action","action":"remove","nodes":["node-1"]}`, func(t *T) {
			c := dist.Require(t)
			t.Faults(c, Started(idle), Action("remove", func(ctx context.Context, n *dist.Node) error {
				if announced {
					ExpectExit(ctx, n)
				}
				return n.Do(ctx, resign)
			}))
			wantOps(t, c, "restart")
		})
		if o.verdict != want {
			t.Errorf("announced: %t: %v, want %v:\n%s", announced, o.verdict, want, o.log)
		}
	}
}

// leave begins an exit that takes a while, since the kernel has much memory to free.
func leave(context.Context) error {
	ballast := bytes.Repeat([]byte{1}, 64<<20)
	go os.Exit(int(ballast[0]))
	return nil
}

//dist:nodes=1
func TestAnnouncedExitOverlapsTheUndo(t *testing.T) {
	t.Parallel()
	o := replaySteps(t, `{"kind":"action","action":"remove","nodes":["node-1"],"rounds":5}`, func(t *T) {
		t.Faults(dist.Require(t), Started(idle), Action("remove", func(ctx context.Context, n *dist.Node) error {
			ExpectExit(ctx, n)
			n.Do(ctx, leave) // the answer may be lost
			return nil
		}))
	})
	wantVerdict(t, o, passed, "")
}

//dist:nodes=1
func TestActionMistakes(t *testing.T) {
	t.Parallel()
	for want, option := range map[string]Option{
		`cannot be called "kill"`:          Action("kill", idle),
		"write one word":                   Action("two words", idle),
		`passes no explore.Action("other"`: Action("compact", idle),
		"action other panicked":            Action("other", func(context.Context, *dist.Node) error { panic("oops") }),
		"the context does not come from an action": Action("other", func(context.Context, *dist.Node) error {
			Undo(context.Background(), nil)
			return nil
		}),
	} {
		o := replaySteps(t, `{"kind":"action","action":"other","nodes":["node-1"]}`, func(t *T) { t.Faults(dist.Require(t), Started(idle), option) })
		if o.verdict != unusable || !strings.Contains(o.failure, want) {
			t.Errorf("%v: %s, want %s", o.verdict, o.failure, want)
		}
	}
}

//dist:nodes=3
func TestActionsLeaveTheNodesServing(t *testing.T) {
	t.Parallel()
	var d diary
	o := replaySteps(t, `{"kind":"action","action":"upgrade","nodes":["node-1"]},{"healed":true,"kind":"pause","nodes":["all"]}`, func(t *T) {
		c := dist.Require(t)
		t.Faults(c, Started(func(_ context.Context, n *dist.Node) error {
			d.add(n.Name())
			return nil
		}), Action("upgrade", func(ctx context.Context, n *dist.Node) error {
			ExpectExit(ctx, c.Node(2)) // which does not come in time
			return errors.Join(n.Restart(ctx), c.Node(1).Stop(ctx))
		}))
		wantOps(t, c, "restart pause resume", "stop restart pause resume", "kill restart pause resume")
	})
	wantVerdict(t, o, passed, "")
	if slices.Sort(d.entries); strings.Join(d.entries, " ") != "node-1 node-2 node-3" {
		t.Errorf("Started was called for %v, want each node once", d.entries)
	}
}
