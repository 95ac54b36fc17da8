package harness

import (
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/simulated"
)

// goroutines tracks the goroutines that run a trial's body and its cleanups. There is more than one if some were abandoned.
type goroutines struct {
	exiting atomic.Bool // FailNow or Skip has been called

	mu       sync.Mutex
	latest   string // the ID of the newest goroutine
	users    int    // of the trial's name and directory
	cleanups []cleanup
	closed   bool // the trial has its result
}

type cleanup struct {
	f  func()
	at []stack.Frame
}

func (g *goroutines) join() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.users++
}

// takeOver makes the calling goroutine the one that runs the cleanups, and returns its ID.
func (g *goroutines) takeOver() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.latest = stack.ID()
	return g.latest
}

func (g *goroutines) current() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.latest
}

// nextCleanup removes and returns the last cleanup. An abandoned goroutine leaves the cleanups to its successor until the trial
// is over.
func (g *goroutines) nextCleanup(goroutine string) (c cleanup, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	last := len(g.cleanups) - 1
	superseded := goroutine != g.latest && !g.closed
	if last < 0 || superseded {
		return c, false
	}
	c, g.cleanups = g.cleanups[last], g.cleanups[:last]
	return c, true
}

// close marks the trial as over.
func (g *goroutines) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
}

// leave undoes a join. It frees the trial's name and directory when nothing of the trial runs any more. Until
// then, an abandoned body must not be mistaken for a scripted test or for another trial.
func (t *Trial) leave() {
	g := &t.goroutines
	g.mu.Lock()
	defer g.mu.Unlock()
	g.users--
	if g.users == 0 {
		t.files.remove()
		t.scope.End()
	}
}

// start runs body, unless it is nil, and then the cleanups, on a new goroutine.
func (t *Trial) start(body func(*Trial)) (done <-chan struct{}) {
	ended := make(chan struct{})
	t.goroutines.join()
	go func() {
		simulated.OwnTrial()
		defer close(ended)
		defer t.leave()
		defer t.cleanUp(t.goroutines.takeOver())
		defer t.cancel()
		if body != nil {
			t.guard(func() { body(t) })
			t.checkLogs()
		}
	}()
	return ended
}

// Cleanup registers a function to be called when the trial ends.
func (t *Trial) Cleanup(f func()) {
	g, at := &t.goroutines, stack.Callers()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cleanups = append(g.cleanups, cleanup{f, at})
}

// cleanUp runs the cleanups, the last first.
func (t *Trial) cleanUp(goroutine string) {
	if t.aborted.Err() != nil {
		t.transcript.noteAbort()
	}
	c, ok := t.goroutines.nextCleanup(goroutine)
	if !ok {
		return
	}
	t.callers.behalf.Store(&c.at)
	defer t.cleanUp(goroutine) // also after FailNow
	defer simulated.CleanUp()()
	t.guard(c.f)
}

// guard calls f, and turns a panic into a failure.
func (t *Trial) guard(f func()) {
	catch.Call(f, func(o catch.Outcome) {
		if err := misuse.Recovered(o.Panic); err != nil {
			t.fail(t.Caller(), err.Error(), mistake, nil)
		} else if o.Panic != nil {
			text := fmt.Sprintf("%v\n%s", o.Panic, o.Stack)
			f := finding.Finding{Kind: finding.Assertion, Identity: finding.Crash("the trial panicked", text)}
			f.Released = finding.ReleasedPanic()
			t.fail(t.Caller(), "panic: "+text, f, nil)
		} else if o.Goexit {
			t.goexited("", "the trial's goroutine")
		}
	})
}

// goexited fails the trial for a goroutine that has exited, unless the trial's own FailNow or Skip has ended it.
func (t *Trial) goexited(at, goroutine string) {
	if !t.goroutines.exiting.Load() {
		t.fail(at, goroutine+" exited, probably because it called Fatal or Skip on the enclosing test: inside a trial, use the *explore.T", mistake, nil)
	}
}

// FailNow fails the trial unless it has failed, and ends the calling goroutine.
func (t *Trial) FailNow() {
	if !t.Failed() {
		t.Error(finding.Sprintln("failed"))
	}
	t.exit()
}

// Skip logs why the trial is skipped, and ends the calling goroutine.
func (t *Trial) Skip(reason string) {
	at := t.Caller()
	t.Log(at, reason)
	t.transcript.skip(withPlace(at, reason))
	t.exit()
}

// Refuse ends the trial as unusable, for a mistake of the test. It does not return.
func (t *Trial) Refuse(format string, args ...any) {
	t.fail(t.Caller(), fmt.Sprintf(format, args...), mistake, nil)
	t.exit()
}

// misfit is Refuse for a part of the replayed plan.
func (t *Trial) misfit(part trial.Misfit, format string, args ...any) {
	t.fail(t.Caller(), fmt.Sprintf(format, args...), mistake, &part)
	t.exit()
}

func (t *Trial) exit() {
	t.goroutines.exiting.Store(true)
	runtime.Goexit()
}
