package explore

import (
	"testing"
	"time"
)

// Hurry shortens the times that a sweep waits. The test must not be parallel.
func Hurry(t *testing.T, hang, progress time.Duration) {
	a, b, c, d := minTimeout, hungTimeout, progressEvery, slowdown
	t.Cleanup(func() { minTimeout, hungTimeout, progressEvery, slowdown = a, b, c, d })
	minTimeout, hungTimeout, progressEvery, slowdown = hang, hang, progress, 1
}
