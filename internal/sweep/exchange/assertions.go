package exchange

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/protect"
)

// This file lets the test's functions fail through t, as assertion libraries do.

var errAssertion = errors.New("an assertion has failed the test: see its message above")

// assertions watch a test. Package testing tells only whether it has failed at all, so they notice one call of Error.
type assertions struct {
	t      testing.TB
	failed atomic.Bool // at the last look
	blind  bool        // it had failed before the sweep
}

func watchAssertions(t testing.TB) *assertions {
	a := &assertions{t: t, blind: t.Failed()}
	a.failed.Store(a.blind)
	return a
}

// haveFailed reports whether a function that has just ended has failed the test. ending is the result of protect.Go.
func (a *assertions) haveFailed(ending error) bool {
	return a.t.Failed() && (!a.failed.Swap(true) || errors.Is(ending, protect.ErrExited))
}
