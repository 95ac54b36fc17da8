package account

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/scope"
)

// This file skips a test when it has ended without a failure.

// pending is set in each test that has called Open, and says whether to skip it.
var pending scope.Key[*atomic.Bool]

// Open prepares t for [SkipAtEnd]. Call it before you register a cleanup that may call [Settle]: the skip then follows that
// cleanup, which so can tell it from a skip by the test itself. Besides, Ginkgo allows no cleanup to register another.
func Open(t testing.TB) {
	s, skips := scope.Of(t), new(atomic.Bool)
	if s.Isolated || pending.Default(s, skips) != skips {
		return
	}
	t.Cleanup(func() {
		pending.Delete(s)
		if skips.Load() && !t.Failed() && !t.Skipped() {
			markSkipped(t)
		}
	})
}

// SkipAtEnd has t skipped after its cleanups, unless it fails.
func SkipAtEnd(t testing.TB) {
	Open(t)
	pending.Get(scope.Of(t)).Store(true)
}

// WillSkip reports whether SkipAtEnd has been called.
func WillSkip(t testing.TB) bool {
	skips := pending.Get(scope.Of(t))
	return skips != nil && skips.Load()
}

// markSkipped is t.SkipNow for a cleanup. Package testing loses the result of a test with parallel subtests if a cleanup ends its
// goroutine, so SkipNow gets another one to end.
func markSkipped(t testing.TB) {
	if !IsOfTesting(t) {
		t.SkipNow()
		return
	}
	var wg sync.WaitGroup
	wg.Go(t.SkipNow)
	wg.Wait()
}

// IsOfTesting reports whether t is a test of package testing, or embeds one.
func IsOfTesting(t testing.TB) bool {
	_, embedsT := t.(interface {
		Run(string, func(*testing.T)) bool
	})
	return embedsT || scope.IsStandard(t)
}
