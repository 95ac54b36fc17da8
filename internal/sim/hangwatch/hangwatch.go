// Package hangwatch decides when a simulated test function hangs.
//
// A test that waits for a lease of an hour looks like one that hangs, and heartbeats make both expensive. So the test may always
// sit out its own long timers, and beyond those gets as much virtual time as is cheap. Cost is counted in turns of goroutines, and
// not in CPU time, so that a hang repeats exactly on any machine.
package hangwatch

import "time"

// A Sample is the state of a simulation at some moment. All times are virtual.
type Sample struct {
	Now   time.Duration // since the start
	Turns uint64        // of all goroutines so far

	// What is left of the longest sleep in the test's process, and of its longest other timer, up to MaxTime.
	Sleep, Timer time.Duration
}

const (
	// Interval is the time between two samples.
	Interval = time.Minute
	// MaxTime ends even a test that keeps setting long timers.
	MaxTime = 400 * 24 * time.Hour

	// longWait is the least that counts as waiting on purpose. Shorter timers belong to polls and retries.
	longWait = 5 * time.Minute
)

// A test hangs once it has reached both parts of any of these limits, counted from the end of its last long timer.
var limits = []struct {
	time  time.Duration
	turns uint64
}{
	{48 * time.Hour, 0},
	{2 * time.Hour, 1_000_000},
	{5 * time.Minute, 5_000_000},
}

// A Watch follows one test. Its zero value is ready.
type Watch struct {
	excusedUntil time.Duration
	turnsThen    uint64
	longestTimer time.Duration
}

// Hangs takes the next sample, and reports whether the test hangs.
func (w *Watch) Hangs(s Sample) bool {
	if s.Sleep >= longWait {
		w.excusedUntil = max(w.excusedUntil, s.Now+s.Sleep)
	}
	// Libraries set the same timer again and again, as gRPC does to find out whether a connection is idle.
	if s.Timer >= longWait && s.Timer > w.longestTimer+Interval {
		w.longestTimer = s.Timer
		w.excusedUntil = max(w.excusedUntil, s.Now+s.Timer)
	}
	w.excusedUntil = min(w.excusedUntil, s.Now+max(s.Sleep, s.Timer)) // the timer may have been stopped
	if s.Now <= w.excusedUntil {
		w.turnsThen = s.Turns
	}
	for _, limit := range limits {
		if s.Now-w.excusedUntil >= limit.time && s.Turns-w.turnsThen >= limit.turns {
			return true
		}
	}
	return s.Now >= MaxTime
}
