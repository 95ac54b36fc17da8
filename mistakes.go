package dist

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/call"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/cluster/session/testlease"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file implements the rule for errors: a misuse of dist fails the test, and an error from the system under
// test is returned to the caller.

// A tester represents the goroutine on which a test called Require. FailNow may be called only on that goroutine. A
// node from [Node.Try] has a nil tester, which does nothing.
type tester struct {
	t    testing.TB
	held *testlease.Held
	// doomed is set when a fault could not be injected, and cleared when the test is stopped for that reason.
	doomed *atomic.Bool
}

var (
	testers sync.Map // maps a goroutine ID to its *tester
	doomed  scope.Key[*atomic.Bool]
)

// enter registers the calling goroutine as t's goroutine until t ends.
func enter(t testing.TB, h *testlease.Held) *tester {
	s := scope.Named(h.Test())
	me := &tester{t, h, doomed.Default(s, new(atomic.Bool))}
	if scope.IsForeign(t) { // its FailNow may belong to another goroutine
		return me
	}
	id := stack.ID()
	if _, known := testers.Swap(id, me); !known {
		t.Cleanup(func() {
			testers.Delete(id)
			if t == h.T() {
				doomed.Delete(s)
			}
		})
	}
	return me
}

// current returns the tester of the calling goroutine, or nil.
func current() *tester {
	me, _ := testers.Load(stack.ID())
	t, _ := me.(*tester)
	return t
}

// runningTest returns the test of the calling goroutine, or nil. That may be a subtest which has not called Require.
func runningTest() testing.TB {
	if me := current(); me != nil {
		return me.t
	}
	if t := scope.RunningTest(); t != nil {
		return t
	}
	return nil
}

// testToStop returns the test whose FailNow the calling goroutine may call. That is the owner of a cluster, or one of its subtests.
func testToStop(owner testing.TB) testing.TB {
	if _, hasSubtests := owner.(*testing.T); hasSubtests {
		return cmp.Or(runningTest(), owner)
	}
	return owner
}

// stopIfDoomed stops a test that would otherwise continue as if a failed fault had been injected. It does nothing
// on other goroutines, or in cleanups, which must run to completion.
func (r *tester) stopIfDoomed() {
	if r == nil || !r.doomed.Load() {
		return
	}
	if me := current(); me != nil && me.held == r.held && me.t.Context().Err() == nil {
		r.doomed.Store(false)
		me.t.FailNow()
	}
}

// stop stops a test that has failed and cannot go on: at once, or else at its next call or fault.
func (r *tester) stop() {
	if r != nil && r.held.T().Failed() {
		r.doomed.Store(true)
		r.stopIfDoomed()
	}
}

// refuse fails the test for a mistake in a call, even through Try, and stops it unless n comes from Try.
func (n *Node) refuse(err error) error {
	n.held.T().Helper()
	err = call.Mistake(err)
	n.held.Fail(finding.Refusal(err).Text(err.Error()))
	n.tester.stop()
	return err
}

// injected returns err, the result of injecting a fault, which has already been reported. If the fault was refused,
// it stops the test instead.
func (r *tester) injected(err error) error {
	if errors.Is(err, fault.ErrNotSimulated) {
		if t := runningTest(); t != nil && t.Context().Err() == nil {
			t.Helper()
			if simulation.RunAgain(t.Name()) { // which only a top-level test can
				panic(simulation.Stop{})
			}
			t.Skip("dist: " + err.Error())
		}
		return err
	}
	if r != nil && err != nil && wasRefused(err) && !r.tolerates(err) && r.held.T().Failed() { // a wrapper of t may have expected the error
		r.doomed.Store(true)
	}
	r.stopIfDoomed()
	return err
}

func (r *tester) tolerates(err error) bool {
	return errors.Is(err, fault.ErrExcused) || errors.Is(err, fault.ErrMissed) && scope.Named(r.held.Test()).MayMiss
}

// wasRefused reports whether err means that the fault could not be injected. It returns false if a node reacted
// badly to the fault, for example by not restarting, or if the test canceled the operation.
func wasRefused(err error) bool {
	if d, ok := errors.AsType[*diagnostics.Diagnosis](err); ok {
		if code := string(d.Code); strings.HasPrefix(code, "DIST-NODE-") || strings.HasPrefix(code, "DIST-PROGRAM-") {
			return false
		}
	}
	return finding.Triage(finding.Unusable, err).Kind == finding.Unusable && !errors.As(err, new(*LostError)) && !errors.Is(err, context.Canceled)
}

// testOf returns the tester that is responsible for a call on the nodes, or nil if they all come from [Node.Try].
// If there are no nodes, it returns the tester of the calling goroutine.
func testOf(nodes ...*Node) *tester {
	if i := slices.IndexFunc(nodes, func(n *Node) bool { return n != nil && n.tester != nil }); i >= 0 {
		return nodes[i].tester
	}
	if slices.ContainsFunc(nodes, func(n *Node) bool { return n != nil }) {
		return nil
	}
	return current()
}

// blames reports whether err is a mistake in a call that must fail r's test. Returning the error is not enough:
// callers ignore the result of a function that asserts through [T].
func (r *tester) blames(err error) bool { return r != nil && err != nil && call.IsMistake(err) }
