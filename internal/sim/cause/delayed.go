package cause

import (
	"maps"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/record"
)

// This file says where the goroutines of a failure were delayed, and whether the length of that matters.

// A Yield is one that a failure needs.
type Yield struct {
	record.Event
	Callers []stack.Frame // the innermost first
	Root    stack.Frame   // of its goroutine

	// These say what else has come to its line: a goroutine with another Root, and any operation but its own.
	HasOtherRoles, HasOtherOffers bool
}

// Delayed returns the yields that precede the failure, in their order; nil if there are more than a few.
func (c *Cause) Delayed() (yields []Yield) {
	if c.Record == nil {
		return nil
	}
	l := newLog(c.Record, c.Failure)
	for _, e := range l.Events[:l.end] {
		if e.Op != record.Yield || e.InBubble { // where a sleep would move the clock
			continue
		}
		if len(yields) == maxYields {
			return nil
		}
		y, operations := Yield{Event: e, Callers: l.Stacks[e.Stack], Root: l.Goroutines[e.Goroutine].Root}, 0
		for _, other := range l.Events {
			if other.Op != record.Yield && !other.Waits && l.Stacks[other.Stack][0] == y.Callers[0] {
				y.HasOtherRoles = y.HasOtherRoles || l.Goroutines[other.Goroutine].Root.Function != y.Root.Function
				operations++
			}
		}
		y.HasOtherOffers = operations > 1 || e.Offer > 1
		yields = append(yields, y)
	}
	return yields
}

// NeededDelay returns Delay, if a timer or the test's own clock has taken part in the failure. Otherwise the pauses only put goroutines
// into some order, as any machine may do.
func (c *Cause) NeededDelay() time.Duration {
	if c.Delay == 0 || c.Record == nil || !c.Record.MeasuresTime && newLog(c.Record, c.Failure).dueAfterPauses() == nil {
		return 0
	}
	var paused, until time.Duration // pauses that overlap are one delay
	for _, e := range c.Record.Events {
		if end := e.At + e.Length; e.Op == record.Yield && end > until {
			paused, until = paused+end-max(e.At, until), end
		}
	}
	return min(c.Delay, paused)
}

// dueAfterPauses returns the sleeps, timers and ticks that end between the first pause and the failure, and not long after the last.
func (l *log) dueAfterPauses() (due []int) {
	first, last := time.Duration(-1), time.Duration(0)
	for _, e := range l.Events[:l.end] {
		if e.Op == record.Yield && e.Length > 0 {
			if last = max(last, e.At+e.Length); first < 0 {
				first = e.At
			}
		}
	}
	for i, e := range l.Events[:l.end] {
		isWait := (e.Op == record.Timer || e.Op == record.Sleep || e.Op == record.Timeout) && !e.InBubble
		isWait = isWait || e.Op == record.Timeout && e.Note != "" // the deadline of a descriptor follows no bubble's clock
		if end := e.At + e.Length; isWait && first >= 0 && first <= end && end <= min(l.failedAt(), last+vary.SafeWait) {
			due = append(due, i)
		}
	}
	return due
}

// addTimers adds to some rows the creation of each timer that fires in them. If the failure needs a delay, and they have no timer, it
// adds the first that ends during or after a pause.
func (l *log) addTimers(rows rowSet, needsDelay bool) {
	isTimed := func(i int) bool {
		op := l.Events[i].Op
		return op == record.Timer || op == record.Sleep || op == record.Timeout
	}
	if due := l.dueAfterPauses(); needsDelay && due != nil && !slices.ContainsFunc(slices.Collect(maps.Keys(rows)), isTimed) {
		rows.add(due[0])
	}
	for _, i := range slices.Sorted(maps.Keys(rows)) {
		if l.Events[i].Op == record.Timeout {
			rows.add(l.lateTimerOf(i)...)
		}
	}
}

// lateTimerOf is timerOf, also for a goroutine that comes to its own timer late.
func (l *log) lateTimerOf(w int) []int {
	if exact := l.timerOf(w); exact != nil {
		return exact
	}
	woken := l.Events[w]
	n, own := l.position(w)
	for _, j := range slices.Backward(own[:n]) {
		e := l.Events[j]
		if late := woken.At - (e.At + e.Length); e.Op == record.Timer && !e.InBubble && 0 <= late && late <= vary.MostDelay {
			return []int{j}
		} else if e.Op == record.Timeout {
			break
		}
	}
	return nil
}
