package eventually

import (
	"slices"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sys/load"
)

// This file reports the failure of a wait or a check. If only an overloaded machine has caused it, a scripted test is skipped
// instead of failed. A trial always gets the failure, which its search then excuses.

// Fatal is capture.Fatalf for an error that may be marked as a timeout. It never returns.
func Fatal(t testing.TB, err error) {
	t.Helper()
	if isExcused(t, err) {
		account.Overloaded(t, err.Error())
		stop(t)
	}
	capture.Fatalf(t, "%v", err)
}

// Error is capture.Errorf for an error that may be marked as a timeout. If it skips the test, it also stops it where it can: what
// follows may rely on the wait, and would fail a correct system.
func Error(t testing.TB, err error) {
	t.Helper()
	if !isExcused(t, err) {
		capture.Errorf(t, "%v", err)
		return
	}
	account.Overloaded(t, err.Error())
	if mayStop(t) {
		stop(t)
	}
}

// An unskippable is a testing.TB that does not decide its test: that of an attempt, or of a function on a node.
type unskippable interface{ CannotSkip() }

// isExcused reports whether to skip t instead of failing it for err.
func isExcused(t testing.TB, err error) bool {
	if _, ok := t.(unskippable); ok || scope.Of(t).Isolated || t.Failed() {
		return false
	}
	f := finding.Triage(finding.Assertion, err)
	return isStarved(f) && !slices.ContainsFunc(f.Also, func(other finding.Finding) bool { return !isStarved(other) })
}

func isStarved(f finding.Finding) bool { return f.Kind == finding.Timeout && f.Load == load.Starved }

// mayStop reports whether a call that usually returns may end its goroutine. On another goroutine than the test's, the test might
// then wait for ever. And package testing loses the result of a test with parallel subtests if a cleanup does it.
func mayStop(t testing.TB) bool {
	if !account.IsOfTesting(t) { // Ginkgo stops at any failure
		return true
	}
	self := stack.Self()
	return self.Calls("testing.tRunner") && !(self.Calls("testing.(*common).runCleanup") && scope.HasParallelSubtests(t))
}

// stop ends the calling goroutine, with the verdict that the test has.
func stop(t testing.TB) {
	if t.Failed() { // it is strict
		t.FailNow()
	}
	t.SkipNow()
}
