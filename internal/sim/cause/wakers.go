package cause

import (
	"maps"
	"slices"
	"time"

	"github.com/distkit/dist/internal/sim/record"
)

// This file adds to a table what has woken its goroutines. Otherwise the other side of a race seems to act for no reason, although a
// fix often changes just that timeout or that call.

// addWakers adds to some rows, up to so many, what has woken each of their goroutines after an event, and what has woken those.
func (l *log) addWakers(rows rowSet, after, most int) {
	const depth = 2
	asked := make(map[int]bool) // by goroutine
	for range depth {
		for _, i := range slices.Sorted(maps.Keys(rows)) {
			g := l.Events[i].Goroutine
			if asked[g] || i <= after || i > l.end {
				continue
			}
			asked[g] = true
			if w := l.wakeUp(i); w > after {
				if more := slices.DeleteFunc(l.causesOf(w), func(j int) bool { return rows[j] }); len(rows)+len(more) <= most {
					rows.add(more...)
				}
			}
		}
	}
}

// wakeUp returns the last event up to one with which its goroutine has gone on after a wait, or else its first.
func (l *log) wakeUp(i int) int {
	n, own := l.position(i)
	for ; n > 0; n-- {
		e, previous := l.Events[own[n]], l.Events[own[n-1]]
		if previous.Waits || previous.Op == record.Sleep || e.Op == record.Timeout || e.Op == record.Read {
			break
		}
	}
	return own[n]
}

// causesOf returns the rows that explain a wake-up: itself with the operation of another goroutine, or with the timer that has fired.
// It returns nil for a lock, whose holders are shown anyway, and if it finds neither.
func (l *log) causesOf(w int) []int {
	e := l.Events[w]
	n, own := l.position(w)
	since := -1
	if n > 0 {
		since = own[n-1]
	}
	switch {
	case isLock(e.Op) && n > 0 && l.Events[since].Waits:
		return nil
	case e.Op == record.Timeout:
		return append(l.timerOf(w), w)
	case n > 0 && l.Events[since].Op == record.Sleep:
		return []int{since}
	case n > 0 && l.Events[since].Waits, e.Op == record.Read:
		for j := w - 1; j > since; j-- {
			if l.wakes(j, w) {
				return []int{j, w}
			}
		}
	}
	if timer := l.timerOf(w); timer != nil { // of a context, or of time.AfterFunc
		return append(timer, w)
	}
	return nil
}

// wakes reports whether an event can end the wait that another completes.
func (l *log) wakes(j, w int) bool {
	a, b := l.Events[j], l.Events[w]
	isShared := slices.ContainsFunc(a.Objects, func(object uint64) bool { return slices.Contains(b.Objects, object) })
	return isShared && !a.Waits && a.Goroutine != b.Goroutine && (l.conflict(j, w) || a.Op == record.Done)
}

// timerOf returns the event that has last set a timer for the time of another, if there is one.
func (l *log) timerOf(w int) []int {
	const rounding = 10 * time.Microsecond
	woken := l.Events[w]
	for j, e := range slices.Backward(l.Events[:w]) {
		late := woken.At - (e.At + e.Length)
		if e.InBubble {
			late = woken.BubbleAt - (e.BubbleAt + e.Length)
		}
		if e.Op == record.Timer && e.InBubble == woken.InBubble && late.Abs() <= rounding {
			return []int{j}
		}
	}
	return nil
}
