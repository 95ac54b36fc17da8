package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/text/plural"
)

// This file infers the one stream that all acknowledgements and deliveries must agree on. watches.go compares
// each watch with it. The rules draw on etcd's robustness tests and on Jepsen's kafka workload.

// The models of streams: which events a watch may skip.
const (
	NoGaps          = "no-gaps"
	SkipsTrimmed    = "skips-trimmed"
	SkipsSuperseded = "skips-superseded"
)

// The anomalies of streams.
const (
	unwrittenEvent     = "never-written event"
	resurrectedEvent   = "resurrected event"
	reusedPosition     = "reused position"
	duplicateEvent     = "duplicate event"
	positionRegression = "position regression"
	eventBeforeStart   = "event before start"
	repeatedEvent      = "repeated event"
	reorderedEvent     = "reordered event"
	skippedEvent       = "skipped event"
	lostEvent          = "lost event"
	skippedDelete      = "skipped delete"
	silentTrim         = "silent trim"
	prematureMark      = "premature mark"
	staleMark          = "stale mark"
	stalledWatch       = "stalled watch"
)

// Stream checks a log that clients publish to and watch, by the rules of workload.Stream. Each
// operation must have one step.
//
// The final read begins with a Final publish, the sentinel. Every Final watch must reach the sentinel; watches that
// begin after it reread the stream.
func Stream(ctx context.Context, l *oplog.Log) Conclusion {
	s := &stream{l: l, found: make(findings)}
	if err := s.collect(); err != nil {
		return Conclusion{Reason: err.Error()}
	}
	s.place()
	agreed := len(s.found) == 0 // otherwise there is no stream to compare with
	if agreed {
		s.checkRealTime()
	}
	s.findRereads()
	if l.Model == SkipsSuperseded {
		s.findSuperseded(ctx)
	}
	for _, w := range s.watches {
		if ctx.Err() != nil {
			return stopped(ctx)
		}
		reordered := s.checkOrder(w)
		if agreed && !reordered {
			s.checkGaps(w)
			s.checkEnd(w)
		}
	}
	if agreed {
		s.checkUnplaced()
	}

	c := Conclusion{Verdict: Valid}
	if s.reread == nil {
		c = Conclusion{Reason: "no final read reached the end of the stream, so data loss would go undetected"}
	}
	c.Checked = fmt.Sprintf("%s and %s, with %d deliveries to %d watches", plural.Of(len(s.placed), "event"), plural.Of(len(s.trims), "trim"), s.deliveries, len(s.watches))
	return s.found.conclude(c, unwrittenEvent, resurrectedEvent, reusedPosition, duplicateEvent, positionRegression,
		eventBeforeStart, repeatedEvent, reorderedEvent, skippedEvent, lostEvent, skippedDelete, silentTrim, prematureMark, staleMark, stalledWatch)
}

// A stream is the state of one check. Operations are indexes into l.Ops.
type stream struct {
	l     *oplog.Log
	found findings

	events     []*event // one for each write
	placed     []*event // the events with a known position, in position order
	trims      []access // the trims that were not rejected and reach further than all earlier trims, in call order
	watches    []*watch
	deliveries int // the number of events delivered

	sentinel    *event
	reread      *watch // a reread that has delivered the sentinel
	rereadAfter uint64 // the position after which rereads begin
}

// An event is the result of a write, if the write took effect.
type event struct {
	write    access
	position uint64        // 0: unknown
	rank     int           // its index in stream.placed
	source   int           // the operation that first reported the position
	known    time.Duration // when that operation returned

	delivered, reread bool
	superseded        time.Duration // the time from which watches may skip it, because its key may have a later event
	lastWatch         *watch        // the last watch checked so far that delivered it
}

// content identifies a write.
type content struct{ key, value oplog.Value }

// collect sorts the operations by kind, and assigns each delivery to its event and its watch. It returns an error
// for a history that workload.Stream cannot have produced.
func (s *stream) collect() error {
	watches := make(map[int]*watch) // by client
	for i := range s.l.Ops {
		a := accessOf(s.l, i)
		switch a.Func {
		case oplog.Publish, oplog.Delete:
			s.addWrite(a)
		case oplog.Trim:
			if a.Outcome != oplog.Failed {
				s.trims = append(s.trims, a)
			}
		case oplog.Watch:
			if watches[a.Client] != nil {
				return fmt.Errorf("operation %d is a second watch of client %d: give each watch a client of its own", i+1, a.Client)
			}
			watches[a.Client] = &watch{access: a}
			s.watches = append(s.watches, watches[a.Client])
		}
	}
	events := make(map[content]*event, len(s.events))
	for _, e := range s.events {
		c := content{e.write.Key, e.write.Value}
		if events[c] != nil {
			return fmt.Errorf("operation %d repeats an earlier write: publish each value, and delete each key, only once", e.write.index+1)
		}
		events[c] = e
	}
	for i := range s.l.Ops {
		a := accessOf(s.l, i)
		if a.Func != oplog.Deliver && a.Func != oplog.Mark {
			continue
		}
		w, d := watches[a.Client], delivery{op: i, at: a.Return, position: a.Position}
		if w == nil {
			return fmt.Errorf("operation %d is a delivery to client %d, which has no watch", i+1, a.Client)
		}
		if a.Func == oplog.Deliver {
			d.event = events[content{a.Key, a.Value}]
			s.addDelivery(a, d.event)
		}
		if d.event != nil || a.Func == oplog.Mark {
			w.deliveries = append(w.deliveries, d)
		}
	}
	for _, w := range s.watches {
		slices.SortFunc(w.deliveries, func(a, b delivery) int { return cmp.Or(cmp.Compare(a.at, b.at), a.op-b.op) })
	}
	s.trims = furthest(s.trims)
	return nil
}

// accessOf returns the only step of an operation.
func accessOf(l *oplog.Log, i int) access { return access{&l.Ops[i], &l.Ops[i].Steps[0], i} }

// furthest returns the trims that reach further than all earlier trims.
func furthest(trims []access) (kept []access) {
	slices.SortStableFunc(trims, func(a, b access) int { return cmp.Compare(a.Call, b.Call) })
	for _, t := range trims {
		if len(kept) == 0 || t.Position > kept[len(kept)-1].Position {
			kept = append(kept, t)
		}
	}
	return kept
}

func (s *stream) addWrite(a access) {
	e := &event{write: a, source: a.index, known: never, superseded: never}
	s.events = append(s.events, e)
	if a.Outcome != oplog.OK {
		return
	}
	if a.Position != 0 {
		e.position, e.known = a.Position, a.Return
	}
	if a.Final && (s.sentinel == nil || a.Return > s.sentinel.write.Return) {
		s.sentinel = e
	}
}

// addDelivery checks where a delivered event comes from. e is nil if no write matches.
func (s *stream) addDelivery(a access, e *event) {
	s.deliveries++
	switch {
	case e == nil:
		s.report(unwrittenEvent, []int{a.index}, "no client wrote the event at position %d", a.Position)
	case a.Return < e.write.Call:
		s.report(unwrittenEvent, []int{a.index, e.write.index}, "the event at position %d was delivered before it was written", a.Position)
	case e.write.Outcome == oplog.Failed:
		s.report(resurrectedEvent, []int{e.write.index, a.index}, "the event at position %d was delivered, but its write was rejected", a.Position)
	case e.position != 0 && e.position != a.Position:
		s.report(duplicateEvent, []int{e.write.index, e.source, a.index}, "one write has two positions, %d and %d", e.position, a.Position)
	default:
		e.position, e.delivered = a.Position, true
		if a.Return < e.known {
			e.source, e.known = a.index, a.Return
		}
	}
}

func (s *stream) report(name string, ops []int, format string, args ...any) {
	s.found.add(name, func() oplog.Anomaly { return inOrder(s.l, fmt.Sprintf(format, args...), ops...) })
}

// place orders the events, and checks that each has a position of its own.
func (s *stream) place() {
	s.placed = slices.DeleteFunc(slices.Clone(s.events), func(e *event) bool { return e.position == 0 })
	slices.SortStableFunc(s.placed, func(a, b *event) int { return cmp.Compare(a.position, b.position) })
	for i, e := range s.placed {
		e.rank = i
		if i > 0 && s.placed[i-1].position == e.position {
			s.report(reusedPosition, []int{s.placed[i-1].source, e.source}, "two different events have position %d", e.position)
		}
	}
}

// checkRealTime checks that no write was put before an event that clients already knew.
func (s *stream) checkRealTime() {
	var first *event // among the events after e, the first whose position became known
	for _, e := range slices.Backward(s.placed) {
		if first != nil && first.known < e.write.Call {
			s.report(positionRegression, []int{first.source, e.write.index, e.source}, "a write got position %d after the stream had reached %d", e.position, first.position)
		}
		if first == nil || e.known < first.known {
			first = e
		}
	}
}

// findSuperseded notes when each event may first have had a successor with its key.
func (s *stream) findSuperseded(ctx context.Context) {
	later := make(map[oplog.Value]time.Duration) // by key: the earliest call among the events after e
	for _, e := range slices.Backward(s.placed) {
		if call, ok := later[e.write.Key]; ok {
			e.superseded = call
		}
		later[e.write.Key] = min(e.superseded, e.write.Call)
	}

	// An event without a position may be on either side of another, unless real time decides the order.
	mayFollow := func(e, successor *event) {
		if w := successor.write; e != successor && w.Outcome != oplog.Failed && (w.Outcome != oplog.OK || w.Return >= e.write.Call) {
			e.superseded = min(e.superseded, w.Call)
		}
	}
	unplaced := make(map[oplog.Value][]*event) // by key
	for _, e := range s.events {
		if e.position == 0 {
			unplaced[e.write.Key] = append(unplaced[e.write.Key], e)
		}
	}
	for _, e := range s.events {
		if ctx.Err() != nil {
			return
		}
		for _, other := range unplaced[e.write.Key] {
			mayFollow(e, other)
			mayFollow(other, e)
		}
	}
}

// checkUnplaced finds the lost writes that leave no gap, because the system has not reported their positions. A
// trim explains none of them: clients trim only what has been delivered.
func (s *stream) checkUnplaced() {
	if s.reread == nil {
		return
	}
	for _, e := range s.events {
		if w := e.write; e.position == 0 && w.Outcome == oplog.OK && w.Return < s.sentinel.write.Call && e.superseded == never {
			s.report(lostEvent, []int{w.index, s.reread.index}, "a write was acknowledged, but neither the final read nor any other watch delivered it")
		}
	}
}
