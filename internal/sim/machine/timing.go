//go:build linux && (amd64 || arm64)

package machine

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/testcode"
)

// This file finds the waits and the stopwatches of plain tests that a pause has run into, and makes them more patient: see
// job.Timing. Those of the code under test stay as they are, since it has to be right on a slow machine too.

// An interval is a part of the virtual time.
type interval struct{ from, to time.Duration }

// A wait is a sleep, a timer or a deadline of the tests. It may have been stopped before its end.
type wait struct {
	place string
	interval
}

var (
	pauses      []interval // in which some goroutine was paused; sorted, and apart from each other
	waits       []wait
	readings    []job.Span    // those that a pause has preceded
	lastReading time.Duration // of the tests; valid if hasReading
	hasReading  bool
)

// longestWait is the longest wait that pauses could spoil. It also keeps the sums from overflowing.
const longestWait = time.Hour

// notePause is called when a goroutine begins a pause, whose length may be 0.
func notePause(length time.Duration) {
	if length == 0 || !isTimed() {
		return
	}
	if n := len(pauses); n > 0 && pauses[n-1].to >= now() {
		pauses[n-1].to = max(pauses[n-1].to, now()+length)
	} else {
		pauses = append(pauses, interval{now(), now() + length})
	}
}

// pausedIn returns for how much of an interval some goroutine was paused.
func pausedIn(span interval) (sum time.Duration) {
	first, _ := slices.BinarySearchFunc(pauses, span.from, func(p interval, t time.Duration) int { return cmp.Compare(p.to, t) })
	for _, p := range pauses[first:] {
		if p.from >= span.to {
			break
		}
		sum += min(p.to, span.to) - max(p.from, span.from)
	}
	return sum
}

// noteWait returns by how much a wait that begins now is to be longer.
func noteWait(length time.Duration, callers []uintptr) time.Duration {
	place := placeInTests(callers, "runtime.", "time.", "context.", "internal/poll.", "net.", "os.", "crypto/tls.(*Conn).Set")
	if place == "" || length > longestWait {
		return 0
	}
	waits = append(waits, wait{place, interval{now(), now() + length}})
	if t := Job.Plain.Timing; slices.Contains(t.Places, place) {
		return max(t.Slack, 1-length)
	}
	return 0
}

// noteReading returns by how much a reading of the clock is to lag. All readings of the tests lag alike, so that their clock
// stands still during pauses, and never goes back.
func noteReading(callers []uintptr) time.Duration {
	place := placeInTests(callers, "runtime.", "time.runtimeNow", "time.Now", "time.Since", "time.Until")
	if place == "" {
		return 0
	}
	if paused := pausedIn(interval{lastReading, now()}); hasReading && paused > 0 {
		readings = append(readings, job.Span{Place: place, IsClock: true, Paused: paused, End: now()})
	}
	lastReading, hasReading = now(), true
	if t := Job.Plain.Timing; slices.Contains(t.Places, job.Clock) {
		return min(pausedIn(interval{0, now()}), t.Slack)
	}
	return 0
}

// placeInTests returns the line of the tests, or of their mocks, that has made a call through functions with some prefixes; "" if
// other code has made it.
func placeInTests(callers []uintptr, through ...string) string {
	frames := framesOf(callers)
	i := slices.IndexFunc(frames, func(f stack.Frame) bool {
		return isTestFile(&f) || !slices.ContainsFunc(through, func(prefix string) bool { return strings.HasPrefix(f.Function, prefix) })
	})
	if i < 0 {
		return ""
	}
	return testcode.Place(frames[i:])
}

// maxSpans bounds the report. The last ones are the nearest to a failure that ends its test.
const maxSpans = 10_000

// spans returns the waits that have ended by now, and the readings, that a pause has run into, in the order of their ends.
func spans() []job.Span {
	all := slices.Clone(readings)
	for _, w := range waits {
		if paused := pausedIn(w.interval); paused > 0 && w.to <= now() {
			all = append(all, job.Span{Place: w.place, Paused: paused, End: w.to})
		}
	}
	slices.SortStableFunc(all, func(a, b job.Span) int { return cmp.Compare(a.End, b.End) })
	return all[max(len(all)-maxSpans, 0):]
}
