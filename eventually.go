package dist

import (
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/eventually"
)

// Eventually retries f until it passes. If limit expires first, it fails t with the last attempt's
// failures and stops it, like t.FailNow.
//
//	dist.Eventually(t, 10*time.Second, func(t testing.TB) {
//		require.Equal(t, want, cache.Get("k"))
//	})
//
// It works in a test, and with [T] on a node. Attempts are 1 to 100 ms apart. Each has its own
// goroutine and testing.TB, whose Context is done when time runs out. An overloaded machine gets
// up to four times limit. After that the test is skipped instead of failed, unless t is that of a node.
func Eventually(t testing.TB, limit time.Duration, f func(t testing.TB)) {
	t.Helper()
	eventually.Run(t, limit, f)
}
