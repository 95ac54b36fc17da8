package explore

import (
	"bytes"
	"context"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/testenv"
)

func idle(context.Context, *dist.Node) error { return nil }

//dist:nodes=1
func TestHungActionIsNamed(t *testing.T) {
	t.Parallel()
	var trace string
	replaySteps(t, `{"kind":"action","action":"compact","nodes":["node-1"]}`, func(t *T) {
		t.Faults(dist.Require(t), Started(idle), Action("compact", func(context.Context, *dist.Node) error {
			var watcher sync.WaitGroup
			watcher.Go(func() { trace = t.trial.Stack() })
			watcher.Wait()
			return nil
		}))
		if after := t.trial.Stack(); strings.Contains(after, "has not returned") {
			trace = ""
		}
	})
	if !strings.HasPrefix(trace, "action compact has not returned") || !strings.Contains(trace, "TestHungActionIsNamed.func1.1(") {
		t.Errorf("only a trial that waits for an action should be explained by that action's stack:\n%s", trace)
	}
}

//dist:nodes=1 ports=peer
func TestActionAndKindHaveTheirOwnHits(t *testing.T) {
	t.Parallel()
	const steps = `{"kind":"action","action":"move","nodes":["node-1"],"rounds":3}, {"kind":"move","nodes":["node-1"],"healed":true}`
	o := replaySteps(t, steps, func(t *T) { t.Faults(dist.Require(t), Started(idle), Action("move", idle)) })
	if o.Verdict != judge.Passed || o.Hits["action move"] != 3 || o.Hits["move"] != 1 {
		t.Errorf("got %v with the hits %v, want 3 of the action and 1 of the kind:\n%s", o.Verdict, o.Hits, o.Log)
	}
}

func resign(context.Context) error {
	os.Exit(1)
	return nil
}

//dist:nodes=1
func TestOnlyAnnouncedExitsAreNoCrashes(t *testing.T) {
	t.Parallel()
	for announced, want := range map[bool]judge.Verdict{true: judge.Passed, false: judge.Failed} {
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
		if o.Verdict != want {
			t.Errorf("announced: %t: %v, want %v:\n%s", announced, o.Verdict, want, o.Log)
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
	testenv.NeedExtended(t)
	t.Parallel()
	o := replaySteps(t, `{"kind":"action","action":"remove","nodes":["node-1"],"rounds":5}`, func(t *T) {
		t.Faults(dist.Require(t), Started(idle), Action("remove", func(ctx context.Context, n *dist.Node) error {
			ExpectExit(ctx, n)
			n.Do(ctx, leave) // the answer may be lost
			return nil
		}))
	})
	wantVerdict(t, o, judge.Passed, "")
}

//dist:nodes=1
func TestActionMistakes(t *testing.T) {
	testenv.NeedExtended(t)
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
		if o.Verdict != judge.Unusable || !strings.Contains(o.Failure.Text, want) {
			t.Errorf("%v: %s, want %s", o.Verdict, o.Failure.Text, want)
		}
	}
}

// Release d7a71d89 included dist's own stack frames in the signature of such a failure.
//
//dist:nodes=1
func TestSavedSignatureOfAction(t *testing.T) {
	t.Parallel()
	var at string
	o := replaySteps(t, `{"kind":"action","action":"check","nodes":["node-1"]}`, func(t *T) {
		t.Faults(dist.Require(t), Started(idle), Action("check", func(context.Context, *dist.Node) error {
			at = nextLine()
			t.Error("too large")
			return nil
		}))
	})
	saved := at + "; " + at + "; faults_actions.go:155; faults_actions.go:190; faults_actions.go:155; faults_run.go:161; faults_run.go:98; waitgroup.go:258; too large"
	if want := finding.Saved(saved); o.Failure.Released != want {
		t.Errorf("the signature is %q, want %q", o.Failure.Released, want)
	}
}
