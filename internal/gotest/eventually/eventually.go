package eventually

import (
	"context"
	"fmt"
	goruntime "runtime"
	"strings"
	"sync"
	"testing"
	"time"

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
	ctx, cancel := Context(t, limit)
	defer cancel()
	last := ""
	late := func(text string) error {
		return finding.Finding{Kind: finding.Timeout, Load: scope.Of(t).Load(limit)}.Text(text)
	}
	for pause := firstPause; ; pause = min(2*pause, mostPause) {
		try := &attempt{TB: t, ctx: ctx, over: make(chan struct{})}
		go try.run(f)
		select {
		case <-try.over:
		case <-ctx.Done():
			select {
			case <-try.over:
			case <-time.After(realtime.Local(mostPause)): // it may be about to notice
				capture.Fatalf(t, "%v", late(fmt.Sprintf("timed out after %v: the last attempt has not returned%s", context.Cause(ctx), before(last))))
			}
		}
		if try.panicked != nil {
			panic(try.panicked)
		}
		said := try.said()
		if !try.Failed() {
			if said != "" {
				capture.Notef(t, "%s", said)
			}
			return
		}
		if last == "" || ctx.Err() == nil { // one that was cut off says less than the one before
			last = said
		}
		select {
		case <-time.After(realtime.Local(pause)):
		case <-ctx.Done():
			capture.Fatalf(t, "%v", late(fmt.Sprintf("timed out after %v:\n%s", context.Cause(ctx), last)))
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

func (t *attempt) say(text string, fails bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text.WriteString(strings.TrimSuffix(text, "\n") + "\n")
	t.failed = t.failed || fails
}

func (t *attempt) Context() context.Context { return t.ctx }

func (t *attempt) Fail() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed = true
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

func (t *attempt) Log(args ...any)                   { t.say(fmt.Sprintln(args...), false) }
func (t *attempt) Logf(format string, args ...any)   { t.say(fmt.Sprintf(format, args...), false) }
func (t *attempt) Error(args ...any)                 { t.say(fmt.Sprintln(args...), true) }
func (t *attempt) Errorf(format string, args ...any) { t.say(fmt.Sprintf(format, args...), true) }

func (t *attempt) Fatal(args ...any) {
	t.say(fmt.Sprintln(args...), true)
	goruntime.Goexit()
}

func (t *attempt) Fatalf(format string, args ...any) {
	t.say(fmt.Sprintf(format, args...), true)
	goruntime.Goexit()
}
