// Package sched gives the simulated kernel its time, its events, its random numbers and its fingerprint.
package sched

import (
	"container/heap"
	"time"

	"github.com/distkit/dist/internal/search/vary"
)

// A Driver owns virtual time. It lets only one goroutine run at once, and switches only in Wait.
type Driver interface {
	// Now returns the time since the start.
	Now() time.Duration
	// SetAlarm asks for a call of Queue.RunDue no later than when.
	SetAlarm(when time.Duration)
	// Wait blocks until a channel is closed. If the caller's process is killed meanwhile, Wait never returns, and no deferred
	// call runs.
	Wait(<-chan struct{})
}

// A Queue has the future events of a simulation.
type Queue struct {
	Driver
	Epoch time.Time // the date at the start
	Trace Trace

	Labeler Labeler // nil unless the trial follows operations

	seed       uint64
	streams    []stream
	variations map[vary.Kind]*variation
	events     events
	added      uint64
}

// New returns an empty Queue.
func New(d Driver, seed uint64, epoch time.Time) *Queue {
	return &Queue{Driver: d, Epoch: epoch, seed: seed, Trace: Trace{Sum: seed}}
}

// An Event is a function that is due at some time.
type Event struct {
	when  time.Duration
	order uint64
	index int // in the heap; -1 once it has run or was canceled
	run   func()
}

// At schedules f, which must not block. Events of the same time run in the order of their calls.
func (q *Queue) At(when time.Duration, f func()) *Event {
	q.added++
	e := &Event{when: when, order: q.added, run: f}
	heap.Push(&q.events, e)
	q.SetAlarm(when)
	return e
}

// Cancel removes an event, unless it is nil or has run.
func (q *Queue) Cancel(e *Event) {
	if e.Pending() {
		heap.Remove(&q.events, e.index)
	}
}

// Pending reports whether the event is going to run. A nil Event is not.
func (e *Event) Pending() bool { return e != nil && e.index >= 0 }

// RunDue runs the events that are due, and sets the alarm for the next.
func (q *Queue) RunDue() {
	for len(q.events) > 0 && q.events[0].when <= q.Now() {
		heap.Pop(&q.events).(*Event).run()
	}
	if len(q.events) > 0 {
		q.SetAlarm(q.events[0].when)
	}
}

// Never is a deadline that does not expire.
const Never time.Duration = 1 << 62

// Await blocks until the next Broadcast or the deadline. It may return early, so call it in a loop.
func (q *Queue) Await(s *Signal, deadline time.Duration) {
	if s.waiting == nil {
		s.waiting = make(chan struct{})
	}
	var timeout *Event
	if deadline < Never {
		timeout = q.At(deadline, s.Wake)
	}
	q.Wait(s.waiting)
	q.Cancel(timeout)
}

// Sleep blocks for a duration.
func (q *Queue) Sleep(d time.Duration) { q.Await(new(Signal), q.Now()+min(d, Never)) }

// events implements heap.Interface.
type events []*Event

func (h events) Len() int { return len(h) }

func (h events) Less(i, j int) bool {
	if h[i].when != h[j].when {
		return h[i].when < h[j].when
	}
	return h[i].order < h[j].order
}

func (h events) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *events) Push(e any) {
	e.(*Event).index = len(*h)
	*h = append(*h, e.(*Event))
}

func (h *events) Pop() any {
	e := (*h)[len(*h)-1]
	*h, e.index = (*h)[:len(*h)-1], -1
	return e
}
