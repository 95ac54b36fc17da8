package execute

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
)

// A Call is a function of the test that a step is waiting for.
type Call struct {
	What      string // "action compact"
	Goroutine string // see stack.ID
}

// Calls returns the calls that have not returned.
func (x *Executor) Calls() (calls []Call) {
	for c := range x.calls.Range {
		calls = append(calls, c.(Call))
	}
	slices.SortFunc(calls, func(a, b Call) int { return cmp.Compare(a.What, b.What) })
	return calls
}

// call is like guard, for a function that the executor waits for however long it takes.
func (x *Executor) call(what string, f func() error) error {
	for !x.own.enter(calling) { // the step that blocks the call always ends, even if the trial has failed
		time.Sleep(fastPoll)
	}
	defer x.own.leave(calling)
	c := Call{what, stack.ID()}
	x.calls.Store(c, true)
	defer x.calls.Delete(c)
	return x.guard(what, f)
}

// ownConnections keeps the test's functions from running during steps that lose replies, because their connections cannot be
// distinguished from the clients' connections.
type ownConnections struct {
	mu    sync.Mutex
	users [2]int // by use
}

type use int

const (
	calling use = iota
	losingReplies
)

// enter begins a use and returns true, unless a use of the other kind is in progress.
func (o *ownConnections) enter(u use) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.users[1-u] > 0 {
		return false
	}
	o.users[u]++
	return true
}

func (o *ownConnections) leave(u use) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.users[u]--
}

// errPanicked stands for the result of a function of the test whose panic has been reported.
var errPanicked = errors.New("it panicked")

// guard calls a function of the test, and turns a panic or a stray Goexit in it into a failure.
func (x *Executor) guard(what string, f func() error) (err error) {
	catch.Call(func() { err = f() }, func(o catch.Outcome) {
		if o.Panic != nil {
			x.fail(finding.Finding{Kind: finding.Unusable}, "%s panicked: %v\n%s", what, o.Panic, o.Stack)
			err = errPanicked
		} else if o.Goexit {
			x.Test.Goexited(what)
		}
	})
	return err
}

// nodePanicked is the unattended.Reporter of actions and roles. Their errors do not fail the trial, so a panic on a node must not
// be treated as such an error.
func (x *Executor) nodePanicked(err error) {
	x.Test.Fail(finding.Classify(finding.Violation, err), err.Error())
}
