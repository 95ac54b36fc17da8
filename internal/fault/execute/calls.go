package execute

import (
	"cmp"
	"errors"
	"runtime/debug"
	"slices"

	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/stack"
)

// A Call is a function of the test that a step is waiting for.
type Call struct {
	What      string // "action compact"
	Goroutine string // see stack.ID
}

// Calls returns those that have not returned.
func (x *Executor) Calls() (calls []Call) {
	for c := range x.calls.Range {
		calls = append(calls, c.(Call))
	}
	slices.SortFunc(calls, func(a, b Call) int { return cmp.Compare(a.What, b.What) })
	return calls
}

// call is guard for a function that is waited for, however long it takes.
func (x *Executor) call(what string, f func() error) error {
	c := Call{what, stack.ID()}
	x.calls.Store(c, true)
	defer x.calls.Delete(c)
	return x.guard(what, f)
}

// errPanicked stands for the result of a function of the test whose panic has been reported.
var errPanicked = errors.New("it panicked")

// guard calls a function of the test, and makes a failure of its panic.
func (x *Executor) guard(what string, f func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			x.fail(finding.Finding{Kind: finding.Unusable}, "%s panicked: %v\n%s", what, v, debug.Stack())
			err = errPanicked
		}
	}()
	return f()
}

// nodePanicked is the unattended.Reporter of actions and roles. Their errors fail nothing, so a panic on a
// node must not pass for one.
func (x *Executor) nodePanicked(err error) {
	x.Test.Fail(finding.Classify(finding.Violation, err), err.Error())
}
