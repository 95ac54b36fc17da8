package observe

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/load"
)

// This file accounts for the checks that have not failed: they must have seen something.

// conclude ends the observation, and accounts for the checks that have not failed.
func (o *Observer) conclude() {
	o.t.Helper()
	o.change(func() { o.isOver = true })
	var items evidence.List
	for _, c := range o.checks {
		if c.watch != nil {
			c.watch.Stop()
		}
		switch {
		case o.t.Failed(), o.t.Skipped(), simulation.IsAbandoned(o.t.Name()):
		case c.doubt == nil:
			items = append(items, o.itemsOf(c)...)
		case o.scope.Isolated: // its search excuses it
			capture.Errorf(o.t, "%v", c.doubt)
		default:
			account.Overloaded(o.t, c.doubt.Error())
		}
	}
	account.Settle(o.t, items...)
}

// noteOp counts an op that has been applied, which may also be a repair.
func (o *Observer) noteOp() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ops++
	isAbsent := func(p Presence) bool { return isAway(p.Err) }
	o.hasMetFault = o.hasMetFault || len(fault.Active(o.Faults)) > 0 || slices.ContainsFunc(o.presences(), isAbsent)
}

// itemsOf says whether a check has run with two nodes, with each node, and after a fault. These are separate items, so that each may
// be met by another trial of a search. Nodes that the test has left down or paused owe nothing.
func (o *Observer) itemsOf(c *check) evidence.List {
	if c.most < o.enough() {
		cause, why := o.whyNeverRan(c)
		return evidence.List{evidence.Check.Unmet(c.name, cause, why)}
	}
	items, isAnyPresent := evidence.List{evidence.Check.Met(c.name)}, false
	for i, p := range o.presences() {
		isAnyPresent = isAnyPresent || p.Err == nil
		if l := o.lanes[i]; c.within == 0 && (l.hasState || p.Err == nil) { // Converges fails for a silent node
			items = append(items, evidence.Check.Item(c.name+" on "+o.nameOf(i), l.hasState, o.causeOfSilence(), "never ran, since the node did not answer: "+l.String()))
		}
	}
	if o.hasMetFault && isAnyPresent {
		cause, why := o.causeOfSilence(), "never ran, since the nodes did not answer: "+o.lastAnswers()
		if c.within > 0 {
			cause, why = o.causeOfHaste(), fmt.Sprintf("never ran, since no node stayed undisturbed for %v", c.within)
		}
		items = append(items, evidence.Check.Item(c.name+" after a fault", c.hasRunAfterFault, cause, why))
	}
	return items
}

// enough returns how many nodes a check has to have at once.
func (o *Observer) enough() int { return min(len(o.Places), 2) }

// whyNeverRan explains a check that has never had enough nodes.
func (o *Observer) whyNeverRan(c *check) (evidence.Cause, string) {
	why := "never ran"
	if c.most > 0 {
		why = "never ran with two nodes"
	}
	switch {
	case o.most < o.enough():
		return o.causeOfSilence(), why + ", since they did not answer: " + o.lastAnswers()
	case o.scope.Isolated && c.within > longestWait():
		return evidence.Machine, why + fmt.Sprintf(", since a search waits for at most %v here; a simulated one waits longer", longestWait())
	case o.scope.Isolated && c.within > 0 && o.ops > 0 && o.ops == c.opsBefore:
		return evidence.Always, why + ", since it was added after the faults: add it before the call of Faults"
	case c.within > 0:
		why += fmt.Sprintf(", since no two nodes stayed connected and undisturbed for %v", c.within)
	}
	return o.causeOfHaste(), why
}

func (o *Observer) lastAnswers() string {
	return strings.TrimSpace(strings.Join(o.lines(o.lanes), ";"))
}

// causeOfSilence returns the cause of a gap for which answers were lacking.
func (o *Observer) causeOfSilence() evidence.Cause {
	if slices.ContainsFunc(o.lanes, lane.isSlow) && o.load() == load.Starved {
		return evidence.Chance
	}
	return evidence.Always
}

// causeOfHaste returns the cause of a gap for which time was lacking. Another trial of a search may leave more.
func (o *Observer) causeOfHaste() evidence.Cause {
	if o.scope.Isolated {
		return evidence.Chance
	}
	return evidence.Always
}
