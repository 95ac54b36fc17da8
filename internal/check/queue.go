package check

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/excuse"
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

// Queue checks queues against the guarantee l.Model, by steps Enqueue, Dequeue, Receive, Ack and
// ReadList, which dequeues until the queue is empty.
//
// An indeterminate Dequeue may have taken one message at any time after its call, but from an ordered queue only
// the first. That explains one message that is missing or was overtaken. If only indeterminate dequeues of the
// final drain can explain a loss, the verdict is Unknown, and it is a Mistake if they continue after the queue was
// found empty. An indeterminate Receive explains no loss. A message that was received is missing until an Ack is
// attempted, and may come again unless that succeeds.
func Queue(ctx context.Context, l *oplog.Log) Conclusion {
	guarantee, ordered := strings.CutSuffix(cmp.Or(l.Model, Guarantees[0]), "-ordered")
	var c Conclusion
	found := make(findings)
	acked, delivered := 0, 0
	for _, steps := range byKey(l) {
		if ctx.Err() != nil {
			return stopped(ctx)
		}
		q := queue{l: l, found: found, byValue: make(map[oplog.Value]*message)}
		q.replay(steps, guarantee != "at-least-once")
		if ordered {
			q.checkOrder()
		}
		if guarantee != "at-most-once" {
			loss := q.checkLoss(steps[0].Key)
			c.Excused += loss.Excused
			if c.Reason == "" {
				c.Reason, c.Mistake = loss.Reason, loss.Mistake
			}
		}
		for _, m := range q.messages {
			acked, delivered = acked+len(m.acks), delivered+m.deliveries
		}
	}
	c.Checked = fmt.Sprintf("%s, %s, %d delivered", plural.Of(len(l.Ops), "operation"), plural.Of(acked, "acknowledged message"), delivered)
	if c.Excused > 0 {
		c.Checked += " (" + excuse.UnansweredDequeue.Line(c.Excused) + ")"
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
	consumed   int           // deliveries after which the queue may forget it
	settled    int           // deliveries after which the queue must forget it
	settledAt  time.Duration // the latest return among the settled deliveries
	called     access        // the delivery that was called first
	returned   access        // the delivery that returned first
	overtaker  *message      // in an ordered queue: a later message, delivered while this one had not been
	reported   bool
}

// A queue holds the state for checking one key.
type queue struct {
	l     *oplog.Log
	found findings

	byValue   map[oplog.Value]*message
	messages  []*message    // the messages that some client tried to enqueue
	refused   int           // dequeues that have failed
	drains    []access      // the successful drains
	lostDrain time.Duration // the call of the first indeterminate drain, if hasLost
	hasLost   bool
	empty     access // the last final dequeue that found nothing
	nonEmpty  access // the last final dequeue that found something
	dry       access // the first final dequeue after nonEmpty that found nothing

	// Indeterminate operations: dequeues before the final drain, dequeues during it, and receives.
	dequeues, finalDequeues, receives unanswered
}

// unanswered holds the call times of operations that may each have taken one message. Both lists are in ascending order.
type unanswered struct{ passed, ahead []time.Duration }

// take uses up a call that is not after deadline, and reports whether there was one. Deadlines must ascend until
// rewind. It takes the latest such call, because an earlier call can explain more messages.
func (u *unanswered) take(deadline time.Duration) bool {
	for len(u.ahead) > 0 && u.ahead[0] <= deadline {
		u.passed, u.ahead = append(u.passed, u.ahead[0]), u.ahead[1:]
	}
	if len(u.passed) == 0 {
		return false
	}
	u.passed = u.passed[:len(u.passed)-1]
	return true
}

func (u *unanswered) rewind() { u.passed, u.ahead = nil, append(u.passed, u.ahead...) }

// deadline is the time by which m must have left the head of the queue.
func (m *message) deadline() time.Duration {
	if m.overtaker == nil {
		return math.MaxInt64
	}
	return m.overtaker.returned.Return
}

func byDeadline(a, b *message) int { return cmp.Compare(a.deadline(), b.deadline()) }

// replay follows the messages, and finds those that are unexpected or, if once, duplicated.
func (q *queue) replay(steps []access, once bool) {
	lookup := func(v oplog.Value) *message {
		if q.byValue[v] == nil {
			q.byValue[v] = new(message)
		}
		return q.byValue[v]
	}
	received := make(map[int]access)     // by client: the Receive that it has yet to acknowledge
	acks := make(map[*oplog.Step]access) // the Ack for each Receive
	for _, a := range steps {
		switch a.Func {
		case oplog.Receive:
			received[a.Client] = a
		case oplog.Ack:
			if r, ok := received[a.Client]; ok && r.Value == a.Value {
				acks[r.Step] = a
				delete(received, a.Client)
			}
		case oplog.Enqueue:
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
		ack, attempted := acks[a.Step]
		if a.Func != oplog.Receive || attempted {
			m.consumed++
		}
		// Of two deliveries that overlap, the one that was not acknowledged may have been the first.
		again := m.settled >= m.possible
		if a.Func != oplog.Receive || attempted && ack.Outcome == oplog.OK {
			m.settled, m.settledAt = m.settled+1, max(m.settledAt, a.Return)
		} else {
			again = again && m.settledAt < a.Call
		}
		switch prove, _ := m.unfounded(q.l, a, v, "enqueue"); {
		case m.reported:
		case prove != nil:
			m.reported = true
			q.found.add(unexpectedMessage, prove)
		case once && again:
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
		case a.Func == oplog.Enqueue || a.Func == oplog.Ack:
		case a.Outcome == oplog.Failed:
			if a.Func == oplog.Dequeue {
				q.refused++
			}
		case a.Outcome == oplog.Indeterminate && a.Func == oplog.Receive:
			q.receives.ahead = append(q.receives.ahead, a.Call)
		case a.Outcome == oplog.Indeterminate && a.Func == oplog.Dequeue && a.Final:
			q.finalDequeues.ahead = append(q.finalDequeues.ahead, a.Call)
		case a.Outcome == oplog.Indeterminate && a.Func == oplog.Dequeue:
			q.dequeues.ahead = append(q.dequeues.ahead, a.Call)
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
				q.nonEmpty, q.dry = a, access{}
			}
		case a.Final:
			q.empty, q.dry = a, cmp.Or(q.dry, a)
		}
	}
}

// checkLoss returns how many missing messages are excused, or why loss cannot be decided.
func (q *queue) checkLoss(key oplog.Value) Conclusion {
	if q.empty.Op == nil || q.nonEmpty.Op != nil && q.empty.Return < q.nonEmpty.Call {
		return Conclusion{Reason: fmt.Sprintf("the final drain%s did not end with an empty queue, so data loss would go undetected", ofKey(q.l, key))}
	}
	var missing, lost []*message // a message appears once for each missing copy
	for _, m := range q.messages {
		due := 0
		for _, at := range m.acks {
			if at < q.empty.Call {
				due++
			}
		}
		for range due - m.consumed {
			missing = append(missing, m)
		}
	}
	slices.SortStableFunc(missing, byDeadline)
	q.dequeues.rewind()
	q.finalDequeues.rewind()
	// The drain polls for as long as messages are missing, so errors that persist would come to explain
	// any loss, in every trial that has one.
	persistent := q.dry.Op != nil && slices.ContainsFunc(q.finalDequeues.ahead, func(call time.Duration) bool { return call > q.dry.Return })
	excused := 0
	for _, m := range missing {
		if q.dequeues.take(m.deadline()) {
			excused++
		} else if !q.finalDequeues.take(m.deadline()) {
			lost = append(lost, m)
		}
	}
	switch rest := plural.Of(len(missing)-excused, "missing message"); {
	case excused == len(missing):
		return Conclusion{Excused: excused}
	case q.hasLost:
		return Conclusion{Reason: fmt.Sprintf("a drain%s got no response, and may have taken the %s", ofKey(q.l, key), rest)}
	case lost == nil:
		return Conclusion{
			Reason:  fmt.Sprintf("only errors of the final drain%s can explain %s: give the adapter a Receive method, or wrap history.ErrNotDone where the system refuses a dequeue", ofKey(q.l, key), rest),
			Mistake: persistent,
		}
	}
	q.found.add(lostMessage, func() oplog.Anomaly { return q.proveLoss(lost, len(missing)) })
	q.found[lostMessage].Count += len(lost) - 1
	return Conclusion{}
}

// proveLoss explains one of the lost messages, which are the missing messages that nothing excuses.
func (q *queue) proveLoss(lost []*message, missing int) oplog.Anomaly {
	m := lost[max(0, slices.IndexFunc(lost, func(m *message) bool { return m.deliveries > m.consumed }))]
	name, emptied := q.l.Show(m.first.Value), returnedBefore+", which left the queue empty"
	a := oplog.Anomaly{Ops: []int{m.acked.index, q.empty.index}, Why: []string{emptied}}
	switch {
	case m.deliveries > m.consumed:
		a.Summary = name + " was received and dropped without an ack, but never redelivered (the drain waits for workload.Liveness)"
		a.Ops, a.Why = []int{m.acked.index, m.called.index, q.empty.index}, []string{"the next one received " + name, emptied}
	case m.deliveries > 0:
		a.Summary = name + " was acknowledged more times than it was delivered"
	default:
		a.Summary = name + " was enqueued and acknowledged, but never delivered"
	}
	if m.overtaker != nil && len(q.dequeues.ahead)+len(q.finalDequeues.ahead) > 0 {
		a.Summary += fmt.Sprintf("; unanswered dequeues after the delivery of %s, which was behind it, cannot have taken it", q.l.Show(m.overtaker.first.Value))
	}
	if len(lost) < missing {
		a.Summary += fmt.Sprintf("; %d are missing, and unanswered dequeues can account for only %d", missing, missing-len(lost))
	}
	if q.refused >= len(lost) {
		a.Summary += fmt.Sprintf("; this trusts the %s reported as failed (ErrNotDone)", plural.Of(q.refused, "dequeue"))
	}
	return a
}

// checkOrder finds messages whose first delivery began after a later message had been delivered. It also sets the
// overtaker of messages that were never delivered.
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
	for _, d := range q.drains { // within one drain, the list gives the order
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
	for _, m := range q.messages {
		if m.acked.Op == nil || m.possible > 1 {
			continue
		}
		i := sort.Search(len(sent), func(i int) bool { return sent[i].first.Call > m.acked.Return })
		if i < len(sent) && (m.deliveries == 0 || soonest[i].returned.Return < m.called.Call) {
			m.overtaker = soonest[i]
		}
		if m.overtaker != nil && m.deliveries > 0 {
			overtaken = append(overtaken, m)
		}
	}

	// The observed delivery may have been a redelivery, after a first delivery whose response was lost.
	slices.SortStableFunc(overtaken, byDeadline)
	used, reordered := 0, false
	dequeues, finalDequeues := q.dequeues, q.finalDequeues
	for _, m := range overtaken {
		switch by := m.deadline(); {
		case q.hasLost && q.lostDrain <= by:
		case q.receives.take(by), q.finalDequeues.take(by), q.dequeues.take(by): // use q.dequeues last, because checkLoss needs them most
			used++
		default:
			reordered = true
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
	if reordered { // the queue has no head, so its order proves no loss
		q.dequeues, q.finalDequeues = dequeues, finalDequeues
		for _, m := range q.messages {
			m.overtaker = nil
		}
	}
}
