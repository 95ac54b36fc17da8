package dist

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/scope"
	"github.com/distkit/dist/internal/session/call"
	"github.com/distkit/dist/internal/stack"
	"github.com/distkit/dist/runtime"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file has the rule for errors: a mistake in the use of dist fails the test, and what the system
// under test answers is returned.

// A tester is the goroutine of a test that has called Require. FailNow may be called on no other.
// A node from [Node.Try] has a nil tester, which does nothing.
type tester struct {
	t    testing.TB
	held *runtime.Held
	// doomed says that a fault could not be injected, and that the test has not been stopped for that yet.
	doomed *atomic.Bool
}

var (
	testers sync.Map // *tester by the id of its goroutine
	doomed  scope.Key[*atomic.Bool]
)

// enter records the calling goroutine as that of t, until t ends.
func enter(t testing.TB, h *runtime.Held) *tester {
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

// current returns the test that the calling goroutine runs; nil if none.
func current() *tester {
	me, _ := testers.Load(stack.ID())
	t, _ := me.(*tester)
	return t
}

// stopIfDoomed ends a test that would otherwise go on as if a fault were in place. It does nothing on
// other goroutines, nor in cleanups, which have to run to their end.
func (r *tester) stopIfDoomed() {
	if r == nil || !r.doomed.Load() {
		return
	}
	if me := current(); me != nil && me.held == r.held && me.t.Context().Err() == nil {
		r.doomed.Store(false)
		me.t.FailNow()
	}
}

// injected returns the error of a fault, which has been reported, unless it stops the test.
func (r *tester) injected(err error) error {
	if r != nil && err != nil && wasRefused(err) && !r.tolerates(err) && r.held.T().Failed() { // a wrapper of t may have expected it
		r.doomed.Store(true)
	}
	r.stopIfDoomed()
	return err
}

func (r *tester) tolerates(err error) bool {
	return errors.Is(err, fault.ErrExcused) || errors.Is(err, fault.ErrMissed) && scope.Named(r.held.Test()).MayMiss
}

// wasRefused tells a fault that could not be injected from one that a node has answered badly, for
// example by not starting again, and from one that the test has given up.
func wasRefused(err error) bool {
	if d, ok := errors.AsType[*diagnostics.Diagnosis](err); ok {
		if code := string(d.Code); strings.HasPrefix(code, "DIST-NODE-") || strings.HasPrefix(code, "DIST-PROGRAM-") {
			return false
		}
	}
	return finding.Classify(finding.Unusable, err).Kind == finding.Unusable && !errors.As(err, new(*LostError)) && !errors.Is(err, context.Canceled)
}

// testOf returns the test that answers for a call on some nodes; nil if all come from [Node.Try].
// Without any node it is that of the calling goroutine.
func testOf(nodes ...*Node) *tester {
	if i := slices.IndexFunc(nodes, func(n *Node) bool { return n != nil && n.tester != nil }); i >= 0 {
		return nodes[i].tester
	}
	if slices.ContainsFunc(nodes, func(n *Node) bool { return n != nil }) {
		return nil
	}
	return current()
}

// blames reports whether the error of a call has to fail the test, if there is one. A function that
// asserts by [T] has no result that anybody would look at.
func (r *tester) blames(err error) bool { return r != nil && err != nil && call.IsMistake(err) }
