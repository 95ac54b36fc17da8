package cause

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/distkit/dist/internal/sim/record"
)

// This file selects the events that matter. The trial needs each of its yields, so the cause lies in what others have done while a
// goroutine was delayed, to the things that it has used just before or just after.

// A log is a record with some indexes. Its functions take and return indexes into Events.
type log struct {
	*record.Record
	by      [][]int // by goroutine
	end     int     // the failure; len(Events) if it has no event, as for a hang
	endedAt time.Duration
}

func newLog(r *record.Record, f Failure) *log {
	l := &log{Record: r, by: make([][]int, len(r.Goroutines)), endedAt: f.At}
	for i, e := range r.Events {
		l.by[e.Goroutine] = append(l.by[e.Goroutine], i)
	}
	l.end = slices.IndexFunc(r.Events, func(e record.Event) bool {
		isOwn := (e.Op == record.Fail || e.Op == record.Crash) && (f.Test == "" || e.Note == "" || e.Note == f.Test)
		return isOwn && (f.At == 0 || e.At == f.At)
	})
	if l.end < 0 {
		l.end = len(r.Events)
	}
	return l
}

// failedAt returns the virtual time of the failure, or a time after all events.
func (l *log) failedAt() time.Duration {
	if l.end < len(l.Events) {
		return l.Events[l.end].At
	} else if l.endedAt > 0 {
		return l.endedAt
	}
	return 1<<63 - 1
}

// position returns where an event is among those of its goroutine, and those.
func (l *log) position(i int) (n int, own []int) {
	own = l.by[l.Events[i].Goroutine]
	n, _ = slices.BinarySearch(own, i)
	return n, own
}

func (l *log) isLast(i int) bool {
	n, own := l.position(i)
	return n == len(own)-1
}

// next returns the event with which a goroutine goes on after one, or len(Events).
func (l *log) next(i int) int {
	if n, own := l.position(i); n+1 < len(own) {
		return own[n+1]
	}
	return len(l.Events)
}

// waitsAt returns the events in which goroutines are blocked just before one.
func (l *log) waitsAt(i int) (waits []int) {
	for _, own := range l.by {
		if n, _ := slices.BinarySearch(own, i); n > 0 && l.Events[own[n-1]].Waits {
			waits = append(waits, own[n-1])
		}
	}
	slices.Sort(waits)
	return waits
}

// mayConflict reports whether the order of an event and another can matter. An unlock only ends what its lock has begun, and
// goroutines are done with a WaitGroup in any order.
func mayConflict(e record.Event) bool {
	return e.Objects != nil && e.Op != record.Unlock && e.Op != record.RUnlock && e.Op != record.Done
}

// onlyLooks reports whether an event leaves its object as it is for others that do the same. Receivers count as that, or all
// goroutines with one context would conflict.
func onlyLooks(e record.Event) bool {
	switch e.Op {
	case record.RLock, record.TryLock, record.Load, record.Receive, record.Timeout, record.Select, record.Wait, record.CondWait, record.Read:
		return true
	}
	return e.Op == record.Default && e.Note != string(record.Send)
}

func (l *log) conflict(i, j int) bool {
	a, b := l.Events[i], l.Events[j]
	isShared := slices.ContainsFunc(a.Objects, func(object uint64) bool { return slices.Contains(b.Objects, object) })
	return isShared && a.Goroutine != b.Goroutine && mayConflict(a) && mayConflict(b) && !(onlyLooks(a) && onlyLooks(b)) && !(a.Op == record.Add && b.Op == record.Add)
}

// A rowSet has the events of a table.
type rowSet map[int]bool

func (s rowSet) add(events ...int) {
	for _, i := range events {
		s[i] = true
	}
}

// selectRows returns at most so many events that explain a failure, in their order, and why they may not.
func (l *log) selectRows(c *Cause, most int) (_ []int, doubt string) {
	rows := l.ending()
	var yields []int
	for i, e := range l.Events[:l.end] {
		if e.Op == record.Yield {
			yields = append(yields, i)
		}
	}
	// One during which nothing else has happened has only changed the order of later goroutines, unless it has made a timer late.
	isIdle := func(y int) bool { return l.next(y) == y+1 && y+1 < l.end }
	effective := slices.DeleteFunc(slices.Clone(yields), isIdle)
	if len(effective) > 0 {
		yields = effective
	}
	// Those that still delay their goroutines come first, and then the latest.
	slices.Reverse(yields)
	isOver := func(y int) bool { return l.next(y) < l.end }
	yields = slices.Concat(slices.DeleteFunc(slices.Clone(yields), isOver), slices.DeleteFunc(yields, func(y int) bool { return !isOver(y) }))

	shown, first, hasConflict := 0, l.end, false
	for _, y := range yields {
		own, conflicts := l.overtaken(y)
		if isOver(y) && (len(yields) > fewYields && !c.IsMinimal || len(yields) > maxYields && !conflicts) {
			continue
		}
		both := maps.Clone(rows)
		if maps.Copy(both, own); len(both) > most || shown == maxYields {
			break
		}
		rows, shown, first, hasConflict = both, shown+1, min(first, y), hasConflict || conflicts
	}
	l.addWakers(rows, first, most)
	l.addTimers(rows, c.Delay > 0)
	switch {
	case shown == 0:
		doubt = "dist cannot tell which operations matter; these are the last ones"
	case !c.IsMinimal && len(yields) > 1, len(yields) > fewYields:
		doubt = fmt.Sprintf("dist is not sure which of %d yields matter; these are the likeliest", max(len(yields), len(c.Yields)))
	case shown < len(yields):
		doubt = fmt.Sprintf("it needs %d yields, of which these are the likeliest to show its cause", max(len(yields), len(c.Yields)))
	case !hasConflict && !l.Stacks[l.Events[first].Stack][0].IsUser():
		doubt = "the goroutine is delayed between two steps of " + l.Stacks[l.Events[first].Stack][0].Package() + ", whose own operations are not shown"
	case !hasConflict && len(effective) == 0:
		doubt = "no other goroutine does anything during the delay, so it may only have shifted the clock, or the order of later goroutines"
	case !hasConflict && c.NeededDelay() == 0: // otherwise the result names that cause
		doubt = "during the delay, no other goroutine uses the delayed goroutine's locks, channels or atomics, so look for an unsynchronized variable, a file or a clock read"
	}
	sorted := slices.Sorted(maps.Keys(rows))
	return sorted[max(len(sorted)-most, 0):], doubt
}

// ending returns the failure with the last operation before it, and who waits for a lock then, with its holders.
func (l *log) ending() rowSet {
	rows := make(rowSet)
	if l.end < len(l.Events) {
		rows.add(l.end)
		n, own := l.position(l.end)
		if before := l.nearest(own[:n], true, 1); before != nil {
			rows.add(before...)
			for j := before[0] - 1; j >= 0; j-- {
				if l.conflict(j, before[0]) && !l.Events[j].Waits {
					rows.add(j)
					break
				}
			}
		}
	}
	for _, w := range l.distinct(l.waitsAt(l.end), maxRows) {
		e := l.Events[w]
		if isLock(e.Op) && (l.isLast(w) || e.At < l.failedAt()) {
			rows.add(w)
			rows.add(l.holders(e.Objects[0], l.end)...)
		} else if g := l.Goroutines[e.Goroutine]; l.end == len(l.Events) && l.isLast(w) && g.Blocked != nil && (g.Test != "" || g.IsLeaked) {
			rows.add(w)
		}
	}
	return rows
}

func isLock(op record.Op) bool { return op == record.Lock || op == record.RLock }

// holders returns the events that have taken a lock, and still hold it just before another.
func (l *log) holders(lock uint64, before int) (taken []int) {
	for i, e := range l.Events[:before] {
		switch {
		case e.Waits || !slices.Contains(e.Objects, lock):
		case e.Op == record.Lock:
			taken = []int{i}
		case e.Op == record.RLock:
			taken = append(taken, i)
		case len(taken) > 0 && (e.Op == record.Unlock || e.Op == record.RUnlock):
			n := max(slices.IndexFunc(taken, func(j int) bool { return l.Events[j].Goroutine == e.Goroutine }), 0)
			taken = slices.Delete(taken, n, n+1)
		}
	}
	return l.distinct(taken, 3)
}

// nearest returns up to n of some events that may conflict with others: the last ones first, or else the first ones.
func (l *log) nearest(events []int, fromEnd bool, n int) (near []int) {
	const farthest = 100
	for k := 0; k < min(len(events), farthest) && len(near) < n; k++ {
		i := events[k]
		if fromEnd {
			i = events[len(events)-1-k]
		}
		if e := l.Events[i]; mayConflict(e) || e.Op == record.Sleep && n == 1 {
			near = append(near, i)
		}
	}
	return near
}

// overtaken returns the rows for a yield: the locks that its goroutine holds, and on each side its two nearest operations that
// conflict with something while it is delayed, with what they conflict with.
func (l *log) overtaken(y int) (rows rowSet, conflicts bool) {
	rows = rowSet{y: true}
	n, own := l.position(y)
	var held []int
	for _, stack := range l.Events[y].Holds {
		for _, i := range slices.Backward(own[:n]) {
			if e := l.Events[i]; e.Stack == stack && isLock(e.Op) && !e.Waits {
				held = append(held, i)
				break
			}
		}
	}
	rows.add(held...)
	resumed := l.next(y)
	for resumed < len(l.Events) && l.Events[resumed].Op == record.Yield { // several in a row are one delay
		resumed = l.next(resumed)
	}
	var during []int
	for i := y + 1; i < min(resumed, l.end+1); i++ {
		during = append(during, i)
	}
	const reach = 16
	before, after := l.nearest(own[:n], true, reach), l.nearest(own[n+1:], false, reach)
	before = slices.DeleteFunc(before, func(i int) bool { // a lock counts where it was taken, however often it has been since
		return slices.ContainsFunc(held, func(taken int) bool { return taken < i && slices.Equal(l.Events[i].Objects, l.Events[taken].Objects) })
	})
	for _, side := range [][]int{before, after} {
		var objects []uint64
		for _, mine := range side {
			candidates := during
			if len(after) > 0 && mine == after[0] { // others may be waiting for just that
				candidates = slices.Concat(l.waitsAt(y), during)
			}
			others := slices.DeleteFunc(slices.Clone(candidates), func(other int) bool { return !l.conflict(mine, other) })
			if len(others) == 0 || len(objects) == 2 || slices.Contains(objects, l.Events[mine].Objects[0]) {
				continue
			}
			objects, conflicts = append(objects, l.Events[mine].Objects[0]), true
			rows.add(mine)
			rows.add(l.distinct(others, 3)...)
		}
	}
	if len(after) > 0 && !conflicts {
		rows.add(after[0])
	}
	due := l.distinct(l.dueDuring(y), 2)
	rows.add(due...)
	return rows, conflicts || due != nil
}

// dueDuring returns the sleeps and timers that end while a yield pauses. Those of other goroutines than the delayed one and the failing
// one are left out, since most are mere heartbeats.
func (l *log) dueDuring(y int) (due []int) {
	pause := l.Events[y]
	for i, e := range l.Events[:min(l.next(y), l.end)] {
		isConcerned := e.Goroutine == pause.Goroutine || l.end < len(l.Events) && e.Goroutine == l.Events[l.end].Goroutine
		isWait := (e.Op == record.Timer || e.Op == record.Sleep) && !e.InBubble // whose clock stands still during a pause
		if end := e.At + e.Length; isWait && isConcerned && pause.At < end && end <= pause.At+pause.Length {
			due = append(due, i)
		}
	}
	return due
}

// distinct returns the first of some events at each line with each caller, and at most n of those.
func (l *log) distinct(events []int, n int) (firsts []int) {
	isAlike := func(i, j int) bool {
		a, b := l.Events[i], l.Events[j]
		own, other := l.Stacks[a.Stack], l.Stacks[b.Stack]
		return a.Op == b.Op && a.Note == b.Note && a.Waits == b.Waits && slices.Equal(own[:min(len(own), 2)], other[:min(len(other), 2)])
	}
	for _, i := range events {
		if len(firsts) < n && !slices.ContainsFunc(firsts, func(j int) bool { return isAlike(i, j) }) {
			firsts = append(firsts, i)
		}
	}
	return firsts
}
