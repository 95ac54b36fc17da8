package check

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// A watch is a Watch operation with its deliveries. It begins after its Position.
type watch struct {
	access
	deliveries []delivery // in order of time
}

// A delivery is an event or a progress mark that a watch has received.
type delivery struct {
	op       int
	at       time.Duration
	position uint64
	event    *event // nil for a mark
}

// start returns a placeholder for the delivery before the first. A proof includes the Watch operation only in that
// role, because a watch may span every fault.
func (w *watch) start() delivery { return delivery{op: w.index, at: w.Call, position: w.Position} }

// findRereads marks the events that the final read delivered, and records the position after which it began.
func (s *stream) findRereads() {
	s.rereadAfter = math.MaxUint64
	for _, w := range s.watches {
		if s.sentinel == nil || !w.Final || w.Call < s.sentinel.write.Return {
			continue
		}
		s.rereadAfter = min(s.rereadAfter, w.Position)
		for _, d := range w.deliveries {
			if d.event != nil {
				d.event.reread = true
			}
			if d.event == s.sentinel {
				s.reread = w
			}
		}
	}
}

// checkOrder checks that a watch only moves forward. It reports whether an event has come late, which would
// also look like a gap.
func (s *stream) checkOrder(w *watch) (reordered bool) {
	last, front := w.start(), w.start() // the furthest event, and the furthest delivery
	for _, d := range w.deliveries {
		switch {
		case d.position > front.position, d.event == nil && d.position == front.position:
			front = d
		case d.event == nil:
			s.report(staleMark, []int{front.op, d.op}, "a progress mark set a watch back from position %d to %d", front.position, d.position)
		case d.position <= w.Position:
			s.report(eventBeforeStart, []int{w.index, d.op}, "a watch of the events after position %d delivered the one at %d", w.Position, d.position)
		case d.event.lastWatch == w:
			s.found.add(repeatedEvent, func() oplog.Anomaly {
				first := w.deliveries[slices.IndexFunc(w.deliveries, func(other delivery) bool { return other.event == d.event })]
				return inOrder(s.l, fmt.Sprintf("a watch delivered the event at position %d twice", d.position), first.op, last.op, d.op)
			})
		case d.position <= last.position:
			reordered = true
			s.report(reorderedEvent, []int{last.op, d.op}, "a watch delivered the event at position %d after the one at %d", d.position, last.position)
		default:
			s.report(prematureMark, []int{front.op, d.op}, "a progress mark at position %d came before the event at %d", front.position, d.position)
		}
		if d.event == nil {
			continue
		}
		d.event.lastWatch = w
		if d.position > last.position {
			last = d
		}
	}
	return reordered
}

// through returns the number of events up to a position.
func (s *stream) through(position uint64) int {
	return sort.Search(len(s.placed), func(i int) bool { return s.placed[i].position > position })
}

// checkGaps checks the events that a watch passed without delivering them. A progress mark is blamed only if no
// event follows it, because a later event shows whether the mark was early or events were skipped.
func (s *stream) checkGaps(w *watch) {
	last, mark := w.start(), w.start()
	next := s.through(w.Position) // the rank of the event that is due
	for _, d := range w.deliveries {
		switch {
		case d.event == nil && d.position > mark.position:
			mark = d
		case d.event != nil && d.position > last.position:
			s.checkGap(w, last, d, s.placed[next:d.event.rank])
			last, next = d, d.event.rank+1
		}
	}
	if mark.position > last.position {
		s.checkGap(w, last, mark, s.placed[next:s.through(mark.position)])
	}
}

// checkGap reports at most one anomaly for the events between two deliveries.
func (s *stream) checkGap(w *watch, from, to delivery, skipped []*event) {
	if len(skipped) == 0 {
		return
	}
	report := func(name string, e *event, trim int, what string) {
		ops := []int{e.write.index, trim, from.op, to.op}
		if e.write.Position == 0 {
			ops = append(ops, e.source)
		}
		s.report(name, ops, "a watch went from position %d to %d without the event at %d%s", from.position, to.position, e.position, what)
	}
	isPublish := func(e *event) bool { return e.write.Func == oplog.Publish }
	trims := s.trims[:sort.Search(len(s.trims), func(i int) bool { return s.trims[i].Call > to.at })]
	strict := s.l.Model != SkipsTrimmed && s.l.Model != SkipsSuperseded
	if strict && !slices.ContainsFunc(skipped, isPublish) { // a trim that kept the next event is unlikely to be the cause
		trims = trims[:sort.Search(len(trims), func(i int) bool { return trims[i].Position >= to.position })]
	}
	nearTrim := -1 // a trim that ends just before the missing events
	if len(trims) > 0 {
		trim := trims[len(trims)-1]
		trimmed := sort.Search(len(skipped), func(i int) bool { return skipped[i].position > trim.Position })
		if strict && trimmed == len(skipped) {
			report(silentTrim, skipped[0], trim.index, ", which was trimmed: the watch should have failed")
		}
		if trim.Position >= from.position {
			nearTrim = trim.index
		}
		skipped = skipped[trimmed:]
	}
	i := slices.IndexFunc(skipped, func(e *event) bool { return e.superseded > to.at && isPublish(e) })
	if i < 0 {
		i = slices.IndexFunc(skipped, func(e *event) bool { return e.superseded > to.at })
	}
	switch {
	case i < 0:
	case isPublish(skipped[i]) && s.isLost(skipped[i]):
		report(lostEvent, skipped[i], nearTrim, ", which is gone from the stream")
	case to.event == nil:
		report(prematureMark, skipped[i], nearTrim, ", by a progress mark")
	case !isPublish(skipped[i]):
		report(skippedDelete, skipped[i], nearTrim, ", a delete")
	default:
		report(skippedEvent, skipped[i], nearTrim, "")
	}
}

// isLost reports whether an event is missing from the stream itself, and not just from some watch.
func (s *stream) isLost(e *event) bool {
	return s.reread != nil && e.superseded == never && (!e.delivered || e.position > s.rereadAfter && !e.reread)
}

// checkEnd checks that a Final watch has reached the sentinel, or failed.
func (s *stream) checkEnd(w *watch) {
	end := s.sentinel
	if end == nil || !w.Final || w.Outcome != oplog.OK {
		return
	}
	last, front := w.start(), w.Position
	for _, d := range w.deliveries {
		front = max(front, d.position)
		if d.event != nil && d.position > last.position {
			last = d
		}
	}
	silence := w.Return - max(last.at, end.write.Return)
	if end.position != 0 && front >= end.position || !waitedOut(s.l, silence) {
		return
	}
	s.report(stalledWatch, []int{w.index, last.op, end.write.index},
		"a watch stayed at position %d for %v after healing: it neither delivered a later event nor failed", last.position, silence.Round(time.Millisecond))
}

// waitedOut reports whether a wait of the final read was long enough to blame the system. Clients wait for the full
// Liveness timeout, but their operations span a little less.
func waitedOut(l *oplog.Log, wait time.Duration) bool { return wait > l.Liveness*3/4 }
