package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/text/plural"
)

// The anomalies of queues.
const (
	lostMessage       = "lost message"
	unexpectedMessage = "unexpected message"
	duplicateMessage  = "duplicated message"
	reorderedMessage  = "reordered message"
)

// Guarantees are the models of Queue, the default first.
var Guarantees = []string{
	"at-least-once", "at-most-once", "exactly-once",
	"at-least-once-ordered", "at-most-once-ordered", "exactly-once-ordered",
}

// Queue checks queues against the guarantee l.Model, by steps Enqueue, Dequeue and ReadList, which
// dequeues until the queue is empty. An indeterminate dequeue may have received any one message at
// any time after its call, so each excuses one that is missing and one that was overtaken.
func Queue(ctx context.Context, l *oplog.Log) Conclusion {
	guarantee, ordered := strings.CutSuffix(cmp.Or(l.Model, Guarantees[0]), "-ordered")
	var c Conclusion
	found := make(findings)
	acked, delivered, excused := 0, 0, 0
	for _, steps := range byKey(l) {
		if ctx.Err() != nil {
			return Conclusion{Reason: fmt.Sprint("the check was stopped: ", context.Cause(ctx))}
		}
		q := queue{l: l, found: found, byValue: make(map[oplog.Value]*message)}
		q.replay(steps, guarantee != "at-least-once")
		if ordered {
			q.checkOrder()
		}
		if guarantee != "at-most-once" {
			n, reason := q.checkLoss(steps[0].Key)
			excused, c.Reason = excused+n, cmp.Or(c.Reason, reason)
		}
		for _, m := range q.messages {
			acked, delivered = acked+len(m.acks), delivered+m.deliveries
		}
	}
	c.Checked = fmt.Sprintf("%s, %s, %d delivered", plural.Of(len(l.Ops), "operation"), plural.Of(acked, "acknowledged message"), delivered)
	if excused > 0 {
		c.Checked += fmt.Sprintf(", %d missing that unanswered dequeues may have taken", excused)
	}
	switch {
	case c.Reason != "":
	case delivered == 0:
		c.Reason = nothing("no message was delivered")
	default:
		c.Verdict = Valid
	}
	return found.conclude(c, lostMessage, unexpectedMessage, duplicateMessage, reorderedMessage)
}

// A message is what happened to one value, which may have been enqueued several times.
type message struct {
	origin
	acks       []time.Duration
	deliveries int
	called     access // the delivery that was called first
	returned   access // the delivery that returned first
	overtaker  *message
	reported   bool
}

// A queue is the check of one key.
type queue struct {
	l     *oplog.Log
	found findings

	byValue    map[oplog.Value]*message
	messages   []*message      // that somebody tried to enqueue
	unanswered []time.Duration // the calls of indeterminate dequeues, ascending
	drains     []access        // successful ones
	lostDrain  time.Duration   // the call of the first indeterminate drain, if hasLost
	hasLost    bool
	empty      access // the last final dequeue that found nothing
	nonEmpty   access // the last final dequeue that found something
}

// replay follows the messages, and finds those that are unexpected or, if once, duplicated.
func (q *queue) replay(steps []access, once bool) {
	lookup := func(v oplog.Value) *message {
		if q.byValue[v] == nil {
			q.byValue[v] = new(message)
		}
		return q.byValue[v]
	}
	for _, a := range steps {
		if a.Func == oplog.Enqueue {
			m := lookup(a.Value)
			if m.first.Op == nil {
				q.messages = append(q.messages, m)
			}
			if m.attempt(a); a.Outcome == oplog.OK {
				m.acks = append(m.acks, a.Return)
			}
		}
	}
	deliver := func(a access, v oplog.Value) {
		m := lookup(v)
		if m.deliveries++; m.deliveries == 1 {
			m.called, m.returned = a, a
		} else if a.Return < m.returned.Return {
			m.returned = a
		}
		switch prove, _ := m.unfounded(q.l, a, v, "enqueue"); {
		case m.reported:
		case prove != nil:
			m.reported = true
			q.found.add(unexpectedMessage, prove)
		case once && m.deliveries > m.possible:
			m.reported = true
			q.found.add(duplicateMessage, func() oplog.Anomaly {
				return oplog.Anomaly{
					Summary: fmt.Sprintf("%s was delivered more times than it was enqueued", q.l.Show(v)),
					Ops:     slices.Compact([]int{m.first.index, m.called.index, a.index}),
					Why:     []string{"the next one received " + q.l.Show(v)},
				}
			})
		}
	}
	for _, a := range steps {
		switch {
		case a.Func == oplog.Enqueue || a.Outcome == oplog.Failed:
		case a.Outcome == oplog.Indeterminate && a.Func == oplog.Dequeue:
			q.unanswered = append(q.unanswered, a.Call)
		case a.Outcome == oplog.Indeterminate:
			if !q.hasLost {
				q.lostDrain, q.hasLost = a.Call, true
			}
		case a.Func == oplog.ReadList:
			for _, v := range a.List {
				deliver(a, v)
			}
			if q.drains = append(q.drains, a); a.Final {
				q.empty = a
			}
		case a.Value != oplog.Nil:
			if deliver(a, a.Value); a.Final {
				q.nonEmpty = a
			}
		case a.Final:
			q.empty = a
		}
	}
}

// checkLoss returns how many missing messages are excused, or why loss cannot be decided.
func (q *queue) checkLoss(key oplog.Value) (excused int, reason string) {
	if q.empty.Op == nil || q.nonEmpty.Op != nil && q.empty.Return < q.nonEmpty.Call {
		return 0, fmt.Sprintf("the final drain%s did not end with an empty queue, so data loss would go undetected", ofKey(q.l, key))
	}
	missing := 0
	var example *message
	for _, m := range q.messages {
		due := 0
		for _, at := range m.acks {
			if at < q.empty.Call {
				due++
			}
		}
		if due > m.deliveries {
			missing, example = missing+due-m.deliveries, cmp.Or(example, m)
		}
	}
	switch {
	case missing <= len(q.unanswered):
		return missing, ""
	case q.hasLost:
		return 0, fmt.Sprintf("a drain%s got no response, and may have taken the %s", ofKey(q.l, key), plural.Of(missing, "missing message"))
	}
	q.found.add(lostMessage, func() oplog.Anomaly {
		summary := q.l.Show(example.first.Value) + " was enqueued and acknowledged, but never delivered"
		if example.deliveries > 0 {
			summary = q.l.Show(example.first.Value) + " was acknowledged more times than it was delivered"
		}
		if len(q.unanswered) > 0 {
			summary += fmt.Sprintf("; %d are missing, and unanswered dequeues can account for only %d", missing, len(q.unanswered))
		}
		return oplog.Anomaly{Summary: summary, Ops: []int{example.acked.index, q.empty.index}, Why: []string{returnedBefore + ", which left the queue empty"}}
	})
	q.found[lostMessage].Count += missing - len(q.unanswered) - 1
	return 0, ""
}

// checkOrder finds messages whose first delivery began after a later message had been delivered.
func (q *queue) checkOrder() {
	// Which of several equal messages was delivered is not known.
	distinct := func(m *message) bool { return m.possible == 1 && m.deliveries > 0 }
	sent := slices.DeleteFunc(slices.Clone(q.messages), func(m *message) bool { return !distinct(m) })
	slices.SortStableFunc(sent, func(a, b *message) int { return cmp.Compare(a.first.Call, b.first.Call) })
	soonest := slices.Clone(sent) // soonest[i]: which of sent[i:] was delivered first
	for i := len(sent) - 2; i >= 0; i-- {
		if soonest[i+1].returned.Return < soonest[i].returned.Return {
			soonest[i] = soonest[i+1]
		}
	}
	for _, d := range q.drains { // within one, the list gives the order
		var latest *message
		for _, v := range d.List {
			switch m := q.byValue[v]; {
			case !distinct(m):
			case latest == nil || m.first.Call > latest.first.Call:
				latest = m
			case m.deliveries == 1 && m.acked.Op != nil && m.acked.Return < latest.first.Call:
				m.overtaker = latest
			}
		}
	}
	var overtaken []*message
	for _, m := range sent {
		if m.acked.Op == nil {
			continue
		}
		i := sort.Search(len(sent), func(i int) bool { return sent[i].first.Call > m.acked.Return })
		if i < len(sent) && soonest[i].returned.Return < m.called.Call {
			m.overtaker = soonest[i]
		}
		if m.overtaker != nil {
			overtaken = append(overtaken, m)
		}
	}

	// What was seen may have been a redelivery, after a first delivery whose answer was lost.
	deadline := func(m *message) time.Duration { return m.overtaker.returned.Return }
	slices.SortStableFunc(overtaken, func(a, b *message) int { return cmp.Compare(deadline(a), deadline(b)) })
	used := 0
	for _, m := range overtaken {
		switch {
		case q.hasLost && q.lostDrain <= deadline(m):
		case used < len(q.unanswered) && q.unanswered[used] <= deadline(m):
			used++
		default:
			q.found.add(reorderedMessage, func() oplog.Anomaly {
				early, late := q.l.Show(m.first.Value), q.l.Show(m.overtaker.first.Value)
				a := oplog.Anomaly{
					Summary: fmt.Sprintf("%s was enqueued before %s, but first delivered after it", early, late),
					Ops:     slices.Compact([]int{m.acked.index, m.overtaker.first.index, m.overtaker.returned.index, m.called.index}),
					Why:     []string{returnedBefore, "the next one received " + late},
				}
				if m.overtaker.returned.Return < m.called.Call {
					a.Why = append(a.Why, returnedBefore+", which was the first to receive "+early)
				}
				if used > 0 {
					a.Summary += fmt.Sprintf("; more were overtaken than %s can explain", plural.Of(used, "unanswered dequeue"))
				}
				return a
			})
		}
	}
}
