package session

import (
	"strings"
	"time"

	"github.com/distkit/dist/internal/stack"
)

// watchStall returns a function that reports whether the tests of this process are deadlocked
// unless one that waits for a cluster gets it. A look stops the world, so the function takes one
// less and less often. It is not safe for concurrent use.
func watchStall() func() bool {
	var next time.Time
	pause := 20 * time.Millisecond
	return func() bool {
		if time.Now().Before(next) {
			return false
		}
		if stalled(string(stack.All())) {
			return true
		}
		next, pause = time.Now().Add(pause), min(2*pause, time.Second)
		return false
	}
}

// stalled reports, by the stacks of all goroutines, whether every test either waits for a cluster or
// is blocked by package testing. No lease ends then: its holder is paused by t.Parallel, or has
// parallel subtests whose slots of -parallel are taken by the tests that wait.
//
// It also reports true if a cluster is asked for on a goroutine that is not a test's, as by Ginkgo or
// a benchmark, because nothing tells who waits for that goroutine.
func stalled(stacks string) bool {
	running := false
	for i, goroutine := range strings.Split(stacks, "\n\n") {
		header, frames, _ := strings.Cut(goroutine, "\n")
		test := strings.Contains(frames, "\ncreated by testing.(*T).Run ")
		switch asks := strings.Contains(frames, "/internal/session.(*Session).Acquire("); {
		case asks && strings.Contains(frames, "/dist/explore.(*T)."): // its test counts as running
		case asks && !test:
			return true
		case asks: // the first is the caller; one that builds or starts waits for a WaitGroup, or under a bound
			waits := strings.Contains(header, "[select") && !strings.Contains(frames, "/internal/teardown.Run(")
			running = running || i > 0 && !waits
		case test:
			running = running || !strings.HasPrefix(frames, "testing.") || !strings.Contains(header, "[chan receive")
		}
	}
	return !running
}
