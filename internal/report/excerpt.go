package report

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/text/clip"
)

// This file chooses what the diagram of a test's messages shows. Each sort of row has a quota, so that the page does not grow with
// the traffic. A quota goes to what is nearest to the moments that matter.
//
// If the record says which operations the messages belong to, those of the witness are shown. Those of other operations are shown only
// if they reach one of its nodes in the middle of its operation.

const (
	maxDisturbed   = 6  // messages that were not on time
	maxOccasional  = 32 // messages that are not routine
	maxPerLabel    = 4  // of those
	maxBesideMark  = 3  // any messages, within besideMark of each mark
	maxWitnessRows = 8
	maxOfOperation = 24 // messages of one of those
	maxArrivals    = 3  // of each sort, at the node of such an operation
	maxStateRows   = 16
	maxStateWidth  = 80 // characters; a row in the middle has no more room
	maxStateFoci   = 3  // of those, the nearest count as moments that matter
	maxFaultRows   = 8
	maxLogRows     = 8 // besides the rare ones

	besideMark = 20 * time.Millisecond

	// Messages are routine, as heartbeats are, if more than routineCount have their label, and more than one in routineShare.
	routineCount = 20
	routineShare = 50
)

// An excerpt is what a diagram shows of a test.
type excerpt struct {
	messages []*traffic.Message // all until the failure, in order
	shown    map[*traffic.Message]bool
	next     map[*traffic.Message]*traffic.Message // for a late or lost one, what is probably its retry
	remarks  []remark

	observations []observation

	witness traffic.Witness    // nil unless it has been followed
	nearby  []*traffic.Message // those of messages that may be chosen by their time
}

// A remark is a row that is not a message.
type remark struct {
	at                time.Duration
	class, node, text string
	title             string // if it says more than text
}

// moments are the times that matter.
type moments []time.Duration

func (ms moments) distance(t time.Duration) time.Duration {
	least := time.Duration(math.MaxInt64)
	for _, m := range ms {
		least = min(least, (t - m).Abs())
	}
	return least
}

// nearest returns the messages that pass a filter, by their distance.
func (ms moments) nearest(all []*traffic.Message, passes func(*traffic.Message) bool) []*traffic.Message {
	distance := func(m *traffic.Message) time.Duration { return min(ms.distance(m.At), ms.distance(m.End())) }
	found := slices.DeleteFunc(slices.Clone(all), func(m *traffic.Message) bool { return !passes(m) })
	slices.SortStableFunc(found, func(a, b *traffic.Message) int { return cmp.Compare(distance(a), distance(b)) })
	return found
}

func excerptOf(t *Test, all []Event, own []int, witness []witnessOp, messages []traffic.Message) *excerpt {
	x := &excerpt{shown: make(map[*traffic.Message]bool), next: make(map[*traffic.Message]*traffic.Message)}
	marks, since, until := marksOf(t, all, own, witness)
	ready := t.Begin
	if k := slices.IndexFunc(own, func(i int) bool { return all[i].Kind == events.Lease }); k >= 0 {
		ready = all[own[k]].At
	}
	for i := range messages {
		m := &messages[i]
		isProbe := m.At < ready && (m.From == "" || m.To == "")
		if !isProbe && t.Begin <= m.At && m.At <= until {
			x.messages = append(x.messages, m)
		}
	}

	if len(t.Failures) > 0 && anomalyOf(all, own, t.Failures[0].Event) >= 0 {
		x.follow(witness, t.Zero, messages)
		x.showArrivals(witness, t.Zero)
	}
	x.nearby = slices.DeleteFunc(slices.Clone(x.messages), func(m *traffic.Message) bool { return x.witness.Has(m) || x.witness.Excludes(m) })

	var focus moments
	for _, mark := range marks {
		focus = append(focus, mark.at)
		x.showBeside(mark.at)
	}
	x.observations = observationsOf(all, own, until)
	focus = append(focus, x.showStates(focus)...)
	focus = append(focus, x.showDisturbed(focus, until)...)
	rare := rareLines(all, own, since, until)
	for _, i := range rare {
		focus = append(focus, all[i].At)
		x.remarks = append(x.remarks, logRemark(&all[i], "rare"))
	}
	x.showOccasional(focus)
	others := slices.DeleteFunc(slices.Clone(own), func(i int) bool { return all[i].At > until || slices.Contains(rare, i) })
	x.showEvents(all, others, focus)
	x.remarks = append(x.remarks, marks...)
	return x
}

// marksOf returns the moments that define a test's failure, and the interval in which it came about.
func marksOf(t *Test, all []Event, own []int, witness []witnessOp) (marks []remark, since, until time.Duration) {
	mark := func(at time.Duration, text string) { marks = append(marks, remark{at: at, class: "mark", text: text}) }
	if len(t.Failures) == 0 {
		return []remark{{at: t.End, class: "log", text: "the test ends"}}, t.Begin, t.End
	}
	for _, i := range own {
		if e := &all[i]; e.IsInevitable() {
			mark(e.At, e.Text)
		}
	}
	root := t.Failures[0]
	if i := anomalyOf(all, own, root.Event); i >= 0 {
		e := &all[i]
		for _, op := range witness[max(len(witness)-maxWitnessRows, 0):] {
			mark(t.Zero+op.call, fmt.Sprintf("witness %s %s: %s", op.Label, op.Who, op.Text))
		}
		mark(e.End(), Describe(e))
		return marks, e.At, e.End()
	}
	if i := failedCheck(all, own, root.Event); i >= 0 {
		mark(all[i].At, Describe(&all[i]))
		return marks, t.Begin, all[i].At
	}
	mark(root.At, root.Summary)
	return marks, t.Begin, root.At
}

// follow sets the witness, if the record knows its messages, and shows them. Of many, it prefers those that have failed, and then a
// variety. zero is the time from which the calls count.
func (x *excerpt) follow(ops []witnessOp, zero time.Duration, record []traffic.Message) {
	witness := make(traffic.Witness)
	for k, o := range ops {
		op := traffic.Operation{Client: o.client, Call: zero + o.call}
		witness[op] = strings.TrimSuffix(o.Label, ".")
		if hasMark := k >= len(ops)-maxWitnessRows; hasMark {
			own := slices.DeleteFunc(slices.Clone(x.messages), func(m *traffic.Message) bool { return !m.HasOperation() || m.Op != op })
			x.show(varied(failedFirst(own), maxOfOperation, maxOfOperation, routeOf)...)
		}
	}
	x.witness = witness.FollowedIn(record)
}

// showArrivals shows what has reached the node of each operation while that was waiting: the messages that were late, and the last
// ones. Those may have ended the wait, although they belong to another operation or to none.
func (x *excerpt) showArrivals(ops []witnessOp, zero time.Duration) {
	for _, o := range ops[max(len(ops)-maxWitnessRows, 0):] {
		during := func(m *traffic.Message) bool {
			return m.From != "" && m.To == o.node && m.Arrives() && zero+o.call <= m.End() && m.End() <= zero+o.end
		}
		arrivals := moments{zero + o.end}.nearest(x.messages, during)
		late := slices.DeleteFunc(slices.Clone(arrivals), func(m *traffic.Message) bool { return m.Fate != traffic.Late })
		x.show(varied(late, maxArrivals, 2, routeOf)...)
		named := slices.DeleteFunc(arrivals, func(m *traffic.Message) bool { return m.Name == "" }) // the others would all look alike
		x.show(varied(named, maxArrivals, 1, routeOf)...)
	}
}

// showStates shows the changes of state that are nearest to the moments, with the last messages that their nodes have had. It returns
// the moments of the very nearest.
func (x *excerpt) showStates(focus moments) (added moments) {
	for i, c := range nearestChanges(x.observations, focus, maxStateRows) {
		x.remarks = append(x.remarks, remark{at: c.at, class: "state", node: c.node, text: clip.Width(oneLine(c.node+": "+c.news), maxStateWidth), title: oneLine(c.text)})
		if i < maxStateFoci {
			before := moments{c.at}.nearest(x.nearby, func(m *traffic.Message) bool {
				return m.From != "" && m.To == c.node && m.Arrives() && m.End() <= c.at && !m.IsPing
			})
			x.show(varied(before, maxArrivals, 1, routeOf)...)
			added = append(added, c.at)
		}
	}
	return added
}

// failedFirst sorts the messages that were late, lost or in vain before the others, in place.
func failedFirst(messages []*traffic.Message) []*traffic.Message {
	rank := func(m *traffic.Message) int {
		if m.Fate != traffic.OnTime || m.IsInVain() {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(messages, func(a, b *traffic.Message) int { return cmp.Compare(rank(a), rank(b)) })
	return messages
}

// choice says what the shown messages have to do with the failure.
func (x *excerpt) choice() string {
	const followed = "Each numbered message belongs to the operation with that number."
	switch {
	case x.witness == nil:
		return "These messages are only nearby in time, and may have nothing to do with the failure."
	case slices.ContainsFunc(x.messages, func(m *traffic.Message) bool { return x.shown[m] && x.witness.Excludes(m) }):
		return followed + " The others have reached the node of such an operation while it ran, or are only nearby in time."
	case slices.ContainsFunc(x.nearby, func(m *traffic.Message) bool { return x.shown[m] }):
		return followed + " The others belong to no known operation, and are only nearby in time."
	}
	return followed
}

func (x *excerpt) show(messages ...*traffic.Message) {
	for _, m := range messages {
		x.shown[m] = true
	}
}

func labelOf(m *traffic.Message) string { return m.Label }

// routeOf returns what a message has in common with its retries.
func routeOf(m *traffic.Message) [3]string { return [3]string{m.From, m.To, m.Label} }

// showBeside shows messages even if they are routine, as those of a witness are.
func (x *excerpt) showBeside(mark time.Duration) {
	near := moments{mark}.nearest(x.nearby, func(m *traffic.Message) bool {
		return !m.IsPing && (m.At-mark).Abs() <= besideMark
	})
	x.show(varied(near, maxBesideMark, 1, routeOf)...)
}

// showDisturbed shows messages that were not on time, with their retries, and returns their moments.
func (x *excerpt) showDisturbed(focus moments, until time.Duration) (added moments) {
	disturbed := focus.nearest(x.nearby, func(m *traffic.Message) bool {
		isOverdue := m.Fate == traffic.Pending && until-m.At > besideMark
		return m.IsLateOrLost() || isOverdue
	})
	// A cut holds up many heartbeats, and few of the messages that change something.
	counts := countLabels(x.messages)
	slices.SortStableFunc(disturbed, func(a, b *traffic.Message) int { return cmp.Compare(counts[a.Label], counts[b.Label]) })
	for _, m := range varied(disturbed, maxDisturbed, mostAlike, labelOf) {
		x.show(m)
		added = append(added, m.At, m.End())
		if next := x.overtaker(m); next != nil {
			x.show(next)
			x.next[m] = next
			added = append(added, next.At)
		}
	}
	return added
}

// overtaker returns the first message like m that was sent after it, and arrived before or instead of it; or nil.
func (x *excerpt) overtaker(m *traffic.Message) *traffic.Message {
	for _, other := range x.nearby[slices.Index(x.nearby, m)+1:] {
		arrivesFirst := other.Arrives() && (!m.Arrives() || other.End() < m.End())
		if arrivesFirst && routeOf(other) == routeOf(m) {
			return other
		}
	}
	return nil
}

func (x *excerpt) showOccasional(focus moments) {
	counts := countLabels(x.messages)
	occasional := focus.nearest(x.nearby, func(m *traffic.Message) bool {
		isRoutine := m.IsPing || counts[m.Label] > max(routineCount, len(x.messages)/routineShare)
		return !isRoutine
	})
	if len(occasional) > maxOccasional {
		occasional = varied(occasional, maxOccasional, maxPerLabel, labelOf)
	}
	x.show(occasional...)
}

// showEvents shows some of the faults and log lines among the candidates, which it reorders.
func (x *excerpt) showEvents(all []Event, candidates []int, focus moments) {
	slices.SortStableFunc(candidates, func(i, j int) int { return cmp.Compare(focus.distance(all[i].End()), focus.distance(all[j].End())) })
	var faults, lines []remark
	for _, i := range candidates {
		switch e := &all[i]; {
		case e.Kind == events.Fault, isFiring(e):
			faults = append(faults, remark{at: e.End(), class: "remark", text: Describe(e)})
		case e.Kind == events.Log && focus.distance(e.At) <= besideMark && !stack.IsTraceLine(e.Text):
			lines = append(lines, logRemark(e, "log"))
		}
	}
	x.remarks = append(x.remarks, faults[:min(len(faults), maxFaultRows)]...)
	x.remarks = append(x.remarks, varied(lines, maxLogRows, 2, func(r remark) string { return formOf(r.text) })...)
}

func logRemark(e *Event, class string) remark {
	return remark{at: e.At, class: class, node: e.Node, text: e.Node + ": " + withoutTime(Describe(e))}
}

// nodes returns the names of the lifelines: "" for the test, and then the nodes that have a row.
func (x *excerpt) nodes() []string {
	names := make(map[string]bool)
	for m := range x.shown {
		names[m.From] = true
		names[m.To] = true
	}
	for _, r := range x.remarks {
		names[r.node] = true
	}
	delete(names, "")
	return append([]string{""}, slices.SortedFunc(maps.Keys(names), events.CompareNames)...)
}

func countLabels(messages []*traffic.Message) map[string]int {
	counts := make(map[string]int)
	for _, m := range messages {
		counts[m.Label]++
	}
	return counts
}
