package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	goruntime "runtime"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/testify"
)

// T implements dist.T.
func T(ctx context.Context) testing.TB {
	c, ok := ctx.Value(callKey{}).(*callContext)
	if !ok {
		l := Self(ctx) // panics outside a node
		c = &callContext{Context: ctx, l: l}
	}
	c.once.Do(func() { c.t = &nodeT{ctx: c, l: c.l} })
	return c.t
}

// A nodeT is the testing.TB of a function on a node. Its messages are sent to the test at once.
type nodeT struct {
	testing.TB // nil; embedded only for the unexported method of testing.TB

	ctx context.Context // of the function
	l   *Lease

	mu      sync.Mutex
	helpers map[string]bool // functions that have called Helper
	failed  string          // the text of the first failure
}

// fail is say for a failure.
func (t *nodeT) fail(m finding.Message) { t.say(m.Text, new(m.Checks())) }

// say writes a message to the test's log, with the caller's position. checks is nil unless the message is a failure.
func (t *nodeT) say(text string, checks *[]blame.Check) {
	place, fails := t.place()+": ", checks != nil
	t.mu.Lock()
	if fails && t.failed == "" {
		t.failed = place + testify.Summary(text)
	}
	t.mu.Unlock()
	text = place + strings.TrimSuffix(text, "\n")
	if fails {
		t.l.failed.Store(true)
		if t.l.Ended() { // another test may have the node by now
			text += " (reported after the cleanups of " + t.Name() + ")"
		}
		undelivered.Store(&text, nil)
	}
	body, err := wire.Marshal(nodeproto.Words{Text: text, Fails: fails, Checks: checks})
	if err == nil {
		_, err = t.l.conn.Call(context.WithoutCancel(t.ctx), nodeproto.MethodSay, body)
	}
	if err != nil { // the test has ended
		fmt.Println(text)
		return
	}
	undelivered.Delete(&text)
}

// undelivered has as keys the failures (*string) that no test has acknowledged.
var undelivered sync.Map

// lostFailures returns the failures that must reach the test some other way.
func lostFailures() (texts []string) {
	for text := range undelivered.Range {
		texts = append(texts, *text.(*string))
	}
	return texts
}

// place is the file and line that has called a method, without helpers.
func (t *nodeT) place() string {
	callers := stack.Callers()
	t.mu.Lock()
	defer t.mu.Unlock()
	first := ""
	for _, f := range callers {
		switch ours := f.IsOwn() || f.IsRuntime(); {
		case ours && first != "":
			return first // dist or a go statement has called the function: all its frames are helpers
		case ours:
		case !t.helpers[f.Function]:
			return f.Place()
		case first == "":
			first = f.Place()
		}
	}
	return cmp.Or(first, "???")
}

func (t *nodeT) Helper() {
	pcs := make([]uintptr, 1)
	if goruntime.Callers(2, pcs) == 0 {
		return
	}
	f, _ := goruntime.CallersFrames(pcs).Next()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.helpers == nil {
		t.helpers = make(map[string]bool)
	}
	t.helpers[f.Function] = true
}

// exit ends the function, with an error for the test.
func (t *nodeT) exit(err error) { wire.Exit(t.ctx, err) }

func (t *nodeT) FailNow() {
	t.Fail()
	t.mu.Lock()
	text := t.failed
	t.mu.Unlock()
	t.exit(errors.New(text))
}

func (t *nodeT) Fail() {
	if !t.Failed() {
		t.fail(finding.Sprintln("the test has failed here"))
	}
}

func (t *nodeT) Failed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failed != ""
}

func (t *nodeT) Log(args ...any)                 { t.say(fmt.Sprintln(args...), nil) }
func (t *nodeT) Logf(format string, args ...any) { t.say(fmt.Sprintf(format, args...), nil) }

func (t *nodeT) Error(args ...any)                 { t.fail(finding.Sprintln(args...)) }
func (t *nodeT) Errorf(format string, args ...any) { t.fail(finding.Sprintf(format, args...)) }

func (t *nodeT) Fatal(args ...any) {
	t.fail(finding.Sprintln(args...))
	t.FailNow()
}

func (t *nodeT) Fatalf(format string, args ...any) {
	t.fail(finding.Sprintf(format, args...))
	t.FailNow()
}

// noSkip is the error for a skip on a node. Skipping is not allowed, because the test may have done half of its work.
const noSkip = "a function on a node cannot skip the test: find out before, in the test itself"

func (t *nodeT) Skip(args ...any) {
	t.fail(finding.Message{Text: noSkip + ": " + fmt.Sprintln(args...)})
	t.FailNow()
}

func (t *nodeT) Skipf(format string, args ...any) {
	t.fail(finding.Message{Text: noSkip + ": " + fmt.Sprintf(format, args...)})
	t.FailNow()
}

func (t *nodeT) SkipNow() {
	t.fail(finding.Sprintln(noSkip))
	t.FailNow()
}

// CannotSkip tells package eventually to report a timeout as a failure even on an overloaded machine.
func (t *nodeT) CannotSkip() {}

func (t *nodeT) Skipped() bool { return false }

// Name returns the test's name.
func (t *nodeT) Name() string { return t.l.id.Test }

// Cleanup registers f for the end of the node's lease, not the end of the function, because what the function has started may
// keep running.
func (t *nodeT) Cleanup(f func()) { t.l.Cleanup(f) }

func (t *nodeT) Context() context.Context { return t.l.Context() }

func (t *nodeT) Setenv(key, value string) {
	before, was := os.LookupEnv(key)
	if err := os.Setenv(key, value); err != nil {
		t.Fatalf("cannot set environment variable: %v", err)
	}
	t.l.Cleanup(func() {
		if was {
			os.Setenv(key, before)
		} else {
			os.Unsetenv(key)
		}
	})
}

func (t *nodeT) Chdir(dir string) {
	before, err := os.Getwd()
	if err == nil {
		err = os.Chdir(dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.l.Cleanup(func() { os.Chdir(before) })
}

// TempDir returns a new directory next to the node's own directory. It is removed with the cluster.
func (t *nodeT) TempDir() string {
	parent := t.l.id.Dir + ".tmp"
	err := os.MkdirAll(parent, 0o700)
	if err != nil {
		t.Fatalf("TempDir: %v", err)
	}
	dir, err := os.MkdirTemp(parent, "")
	if err != nil {
		t.Fatalf("TempDir: %v", err)
	}
	return dir
}

func (t *nodeT) ArtifactDir() string { return t.TempDir() }

func (t *nodeT) Attr(key, value string) { t.say(key+" = "+value, nil) }

// Output writes to the test's log, without a position.
func (t *nodeT) Output() io.Writer { return output{t} }

type output struct{ t *nodeT }

func (o output) Write(p []byte) (int, error) {
	body, err := wire.Marshal(nodeproto.Words{Text: strings.TrimSuffix(string(p), "\n")})
	if err == nil {
		_, err = o.t.l.conn.Call(context.WithoutCancel(o.t.ctx), nodeproto.MethodSay, body)
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}
