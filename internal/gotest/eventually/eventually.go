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

	"github.com/distkit/dist/internal/blame"
	"github.com/distkit/dist/internal/stack"
	"github.com/distkit/dist/internal/text/testify"

	"github.com/distkit/dist/internal/clock/realtime"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/gotest/capture"
	"github.com/distkit/dist/internal/scope"
)

// Pauses between two tries of Eventually.
const (
	firstPause = time.Millisecond
	mostPause  = 100 * time.Millisecond
)

// Run is what dist.Eventually does.
func Run(t testing.TB, limit time.Duration, f func(t testing.TB)) {
	t.Helper()
	r := retrier{t: t, f: f}
	var timeout *Timeout
	if scope.Of(t).Isolated { // it competes with the others of its search
		timeout = Patiently(t, limit, r.until)
	} else {
		ctx, cancel := Context(t, limit)
		defer cancel()
		if !r.until(ctx) {
			timeout = &Timeout{Finding: finding.Finding{Kind: finding.Timeout}, Within: fmt.Sprint(context.Cause(ctx))}
		}
	}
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
	timeout.Identity = finding.Identify("timed out", r.failure.Message, slices.Concat(r.failure.Calls, stack.OfUser(stack.Callers())))
	timeout.Released = goruntime.FuncForPC(reflect.ValueOf(f).Pointer()).Name() + " times out: " + finding.ReleasedGist(strings.TrimSpace(testify.Plain(r.last)))
	capture.Fatalf(t, "%v", timeout.Text("timed out after "+timeout.Within+":"+detail))
}

// A retrier makes the attempts of one Run, one at a time.
type retrier struct {
	t       testing.TB
	f       func(testing.TB)
	running *attempt     // that has not returned; nil if all have
	last    string       // what the last one has said
	failure blame.Origin // of its first failure
}

// until reports whether an attempt has passed before ctx has ended.
func (r *retrier) until(ctx context.Context) bool {
	for pause := firstPause; ; pause = min(2*pause, mostPause) {
		if r.running == nil {
			r.running = &attempt{TB: r.t, ctx: ctx, over: make(chan struct{})}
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
		if r.running = nil; try.panicked != nil {
			panic(try.panicked)
		}
		if !try.Failed() {
			r.last = try.said()
			return true
		}
		if r.last == "" || try.ctx.Err() == nil { // one that was cut off says less than the one before
			r.last, r.failure = try.said(), try.firstFailure()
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

// An attempt is the testing.TB of one try. It keeps what is said until it is known whether that
// matters.
type attempt struct {
	testing.TB
	ctx      context.Context
	over     chan struct{} // closed when the try has returned
	panicked any

	mu     sync.Mutex
	text   strings.Builder
	failed bool
	origin blame.Origin // of the first failure
}

func (t *attempt) run(f func(testing.TB)) {
	defer close(t.over)
	returned := false
	defer func() {
		if v := recover(); v != nil {
			t.panicked = v
		} else if !returned { // FailNow, or that of another testing.TB
			t.Fail()
		}
	}()
	f(t)
	returned = true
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

func (t *attempt) failWith(m finding.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.failed {
		t.failed, t.origin = true, m.Origin()
	}
}

func (t *attempt) firstFailure() blame.Origin {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.origin
}

func (t *attempt) Context() context.Context { return t.ctx }

func (t *attempt) Fail() { t.failWith(finding.Message{}) }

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
