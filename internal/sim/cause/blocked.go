package cause

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/sim/record"
	"github.com/distkit/dist/internal/text/inert"
)

// This file says which goroutines are blocked for good, and who holds their locks.

const (
	maxBlocked = 4 // how many goroutines are listed that are in no cycle
	maxCycle   = 6 // the length of the longest cycle that is looked for
)

// blocked returns the lines for the goroutines that have been blocked since some time, and still are after the trial has run on.
func (w wording) blocked(since time.Duration) (lines []string) {
	var stuck []int
	for i, g := range w.Goroutines {
		if g.Blocked != nil && g.Blocked.At <= since && w.blockage(i) != passing {
			stuck = append(stuck, i)
		}
	}
	for _, first := range stuck {
		if cycle := w.cycleFrom([]int{first}); cycle != nil {
			return w.describeCycle(cycle)
		}
	}
	slices.SortStableFunc(stuck, func(a, b int) int { return len(w.awaited(b)) - len(w.awaited(a)) })
	var shown [][]string
	heading := "blocked forever:"
	for _, i := range stuck {
		wait := w.describeWait(i)
		if len(shown) < maxBlocked && !slices.ContainsFunc(shown, func(other []string) bool { return slices.Equal(other, wait) }) {
			shown = append(shown, wait)
			if w.blockage(i) != forever {
				heading = "still blocked long after the failure, though dist cannot prove that it is forever:"
			}
		}
	}
	if shown == nil {
		return nil
	}
	return slices.Insert(slices.Concat(shown...), 0, heading)
}

// HasCycle reports whether some goroutines wait for each other's locks when a record ends. The record may be nil.
func HasCycle(r *record.Record) bool {
	if r == nil {
		return false
	}
	w := wording{Record: r}
	for i := range r.Goroutines {
		if w.cycleFrom([]int{i}) != nil {
			return true
		}
	}
	return false
}

// A blockage says how sure it is that a goroutine never goes on.
type blockage int

const (
	passing blockage = iota // nothing says so; the holder of its lock may run, or merely sleep
	lasting                 // the holder of its lock has waited all the while that the trial has run on, but something could wake that
	forever                 // nothing can wake it, or the holder of its lock has ended or is blocked forever
)

func (w wording) blockage(goroutine int) blockage {
	for step := range maxCycle + 1 {
		g, others := w.Goroutines[goroutine], w.awaited(goroutine)
		switch {
		case g.IsLeaked, g.HasEnded:
			return forever
		case others != nil:
			goroutine = others[0]
		case step > 0 && g.State != "" && !strings.HasPrefix(g.State, "sleep"):
			return lasting
		default:
			return passing
		}
	}
	return forever // a cycle
}

// awaited returns the goroutines that keep one from getting its lock. A reader also waits for a writer that has only asked for it.
func (w wording) awaited(waiter int) (others []int) {
	wait := w.Goroutines[waiter].Blocked
	if wait == nil || !isLock(wait.Op) {
		return nil
	}
	var writers []int
	for i, g := range w.Goroutines {
		if taken := w.holding(i, wait.Objects[0]); taken != nil && (wait.Op == record.Lock || taken.Op == record.Lock) {
			others = append(others, i)
		} else if g.Blocked != nil && g.Blocked.Op == record.Lock && wait.Op == record.RLock && slices.Equal(g.Blocked.Objects, wait.Objects) {
			writers = append(writers, i)
		}
	}
	if others == nil && writers != nil {
		return writers[:1]
	}
	return others
}

// holding returns the event with which a goroutine has taken a lock that it holds, or nil.
func (w wording) holding(goroutine int, lock uint64) *record.Event {
	holds := w.Goroutines[goroutine].Holds
	if i := slices.IndexFunc(holds, func(e record.Event) bool { return e.Objects[0] == lock }); i >= 0 {
		return &holds[i]
	}
	return nil
}

// cycleFrom extends a path of goroutines, each of which waits for the next, until it leads back to its first; nil if it cannot.
func (w wording) cycleFrom(path []int) []int {
	for _, next := range w.awaited(path[len(path)-1]) {
		if next == path[0] {
			return path
		}
		if !slices.Contains(path, next) && len(path) < maxCycle {
			if cycle := w.cycleFrom(append(slices.Clip(path), next)); cycle != nil {
				return cycle
			}
		}
	}
	return nil
}

func (w wording) describeCycle(cycle []int) []string {
	lines := []string{"deadlock: each of these goroutines waits for the next, and the last for the first:"}
	if len(cycle) == 1 {
		lines[0] = "deadlock: a goroutine waits for its own lock:"
	}
	for n, name := range w.names(cycle) {
		before := cycle[(n+len(cycle)-1)%len(cycle)]
		lines = append(lines, w.describeHolder("  "+name, cycle[n], w.Goroutines[before].Blocked.Objects[0])...)
	}
	return lines
}

// describeWait returns the lines for a goroutine that is blocked for good, and in no cycle.
func (w wording) describeWait(waiter int) []string {
	wait := *w.Goroutines[waiter].Blocked
	lines := []string{inert.Line(fmt.Sprintf("  %s %s at %s", w.name(w.Goroutines[waiter]), w.action(wait), w.calls(wait)))}
	if others := w.awaited(waiter); others != nil {
		lines = append(lines, w.describeHolder("    "+w.name(w.Goroutines[others[0]]), others[0], wait.Objects[0])...)
	}
	for _, e := range slices.Backward(w.Events) { // that may have filled the channel, or have taken its only value
		if isChannel := wait.Op == record.Send || wait.Op == record.Receive; isChannel && e.Op == wait.Op && !e.Waits && slices.Equal(e.Objects, wait.Objects) {
			return append(lines, inert.Line(fmt.Sprintf("    before that, %s %s at %s", w.name(w.Goroutines[e.Goroutine]), w.action(e), w.calls(e))))
		}
	}
	return lines
}

// describeHolder says how a goroutine keeps others from a lock, and why it does not go on. name has the indentation.
func (w wording) describeHolder(name string, goroutine int, lock uint64) []string {
	g := w.Goroutines[goroutine]
	now := "waits at " + g.Place.Place()
	if g.HasEnded {
		now = "has ended"
	} else if g.Blocked != nil {
		now = w.action(*g.Blocked) + " at " + w.calls(*g.Blocked)
	}
	indent := strings.Repeat(" ", len(name)-len(strings.TrimLeft(name, " "))+2)
	if taken := w.holding(goroutine, lock); taken != nil {
		verb := "locked"
		if taken.Op == record.RLock {
			verb = "read-locked"
		}
		held := fmt.Sprintf("%s has %s %s at %s,", name, verb, w.object(*taken), w.calls(*taken))
		return []string{inert.Line(held), inert.Line(indent + "and " + now)}
	}
	return []string{inert.Line(name + " " + now + ","), indent + "which keeps new readers out"}
}

// calls returns the line of an event, and those of its first few callers.
func (w wording) calls(e record.Event) string {
	const most = 3
	frames := w.Stacks[e.Stack]
	text := frames[0].Place()
	for i, f := range frames[1:min(len(frames), most)] {
		if i == 0 {
			text += ", in " + lastName(frames[0]) + ", called from " + f.Place()
		} else {
			text += " and " + f.Place()
		}
	}
	return text
}
