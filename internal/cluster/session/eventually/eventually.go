package eventually

import (
	"context"
	"fmt"
	"reflect"
	goruntime "runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/clock/realtime"
	"github.com/distkit/dist/internal/text/testify"
)

// Pauses between two tries of Eventually.
const (
	firstPause = time.Millisecond
	mostPause  = 100 * time.Millisecond
)

// Run implements dist.Eventually.
func Run(t testing.TB, limit time.Duration, f func(t testing.TB)) {
	t.Helper()
	r := retrier{t: t, f: f}
	timeout := Patiently(t, limit, r.until)
	if timeout == nil {
		if r.last != "" {
			capture.Notef(t, "%s", r.last)
		}
		return
	}
	detail := "\n" + r.last
	if r.running != nil {
		detail = " the last attempt has not returned" + before(r.last)
	}
	released := goruntime.FuncForPC(reflect.ValueOf(f).Pointer()).Name() + " times out: " + finding.ReleasedGist(strings.TrimSpace(testify.Plain(r.last)))
	timeout.Finding = timeout.Because("timed out", r.reasons()).WithReleased(released)
	Fatal(t, timeout.Text("timed out after "+timeout.Within+":"+detail))
}

// A retrier makes the attempts of one Run, one at a time.
type retrier struct {
	t        testing.TB
	f        func(testing.TB)
	running  *attempt      // the attempt that has not returned; nil if all have
	last     string        // the output of the last attempt
	failures []blame.Check // the failures of the last attempt
}

// reasons returns the checks that have kept Run from passing, with the calls that have led to Run.
func (r *retrier) reasons() []blame.Check {
	all, callers := r.failures, stack.OfUser(stack.Callers())
	if all == nil { // no attempt has said why
		all = make([]blame.Check, 1)
	}
	for i := range all {
		all[i].Calls = slices.Concat(all[i].Calls, callers)
	}
	return all
}

// until reports whether an attempt has passed before ctx has ended.
func (r *retrier) until(ctx context.Context) bool {
	for pause := firstPause; ; pause = min(2*pause, mostPause) {
		if r.running == nil {
			r.running = &attempt{TB: r.t, ctx: ctx, inTrial: scope.Of(r.t).Isolated, over: make(chan struct{})}
			go r.running.run(r.f)
		}
		try := r.running
		select {
		case <-try.over:
		case <-ctx.Done():
			select {
			case <-try.over:
			case <-time.After(realtime.Local(mostPause)): // it may be about to notice
				return false
			}
		}
		if r.running = nil; try.misused {
			misuse.Panic(try.panicked)
		} else if try.panicked != nil {
			panic(try.panicked)
		}
		if !try.Failed() {
			r.last = try.said()
			return true
		}
		if r.last == "" || try.ctx.Err() == nil { // an interrupted attempt is less informative than the previous one
			r.last, r.failures = try.said(), try.failures()
		}
		select {
		case <-time.After(realtime.Local(pause)):
		case <-ctx.Done():
			return false
		}
	}
}

func before(last string) string {
	if last == "" {
		return ""
	}
	return "; previous attempt:\n" + last
}

// An attempt is the testing.TB of one try. It buffers the output until it is known whether the output matters.
type attempt struct {
	testing.TB
	ctx      context.Context
	over     chan struct{} // closed when the try has returned
	panicked any
	misused  bool // the panic is a misuse of dist
	inTrial  bool // nothing else needs the identities of failures

	mu     sync.Mutex
	text   strings.Builder
	failed bool
	checks []blame.Check // that have failed, each once
}

func (t *attempt) run(f func(testing.TB)) {
	defer close(t.over)
	catch.Call(func() { f(t) }, func(o catch.Outcome) {
		t.panicked, t.misused = o.Panic, misuse.Recovered(o.Panic) != nil
		if o.Goexit { // by FailNow, possibly of another testing.TB
			t.Fail()
		}
	})
}

func (t *attempt) said() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(t.text.String())
}

func (t *attempt) say(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text.WriteString(strings.TrimSuffix(text, "\n") + "\n")
}

func (t *attempt) fail(m finding.Message) {
	t.say(m.Text)
	t.failWith(m)
}

// maxChecks is how many failures of one attempt are told apart.
const maxChecks = 100

func (t *attempt) failWith(m finding.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed = true
	if !t.inTrial {
		return
	}
	for _, c := range m.Checks() {
		isSame := func(earlier blame.Check) bool { return reflect.DeepEqual(earlier, c) }
		if len(t.checks) < maxChecks && !slices.ContainsFunc(t.checks, isSame) {
			t.checks = append(t.checks, c)
		}
	}
}

func (t *attempt) failures() []blame.Check {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.checks)
}

func (t *attempt) Context() context.Context { return t.ctx }

// CannotSkip says that a wait within the attempt only fails it. The enclosing Run decides about overload.
func (t *attempt) CannotSkip() {}

func (t *attempt) Fail() {
	if !t.Failed() {
		t.failWith(finding.Message{})
	}
}

func (t *attempt) Failed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failed
}

func (t *attempt) FailNow() {
	t.Fail()
	goruntime.Goexit()
}

func (t *attempt) Log(args ...any)                   { t.say(fmt.Sprintln(args...)) }
func (t *attempt) Logf(format string, args ...any)   { t.say(fmt.Sprintf(format, args...)) }
func (t *attempt) Error(args ...any)                 { t.fail(finding.Sprintln(args...)) }
func (t *attempt) Errorf(format string, args ...any) { t.fail(finding.Sprintf(format, args...)) }

func (t *attempt) Fatal(args ...any) {
	t.fail(finding.Sprintln(args...))
	goruntime.Goexit()
}

func (t *attempt) Fatalf(format string, args ...any) {
	t.fail(finding.Sprintf(format, args...))
	goruntime.Goexit()
}
