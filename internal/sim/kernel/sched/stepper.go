package sched

import "time"

// NewStepped returns a Queue for a single goroutine and the stock runtime, as in tests. A wait runs the events itself, and panics
// if none is left.
func NewStepped(seed uint64) *Queue {
	s := new(stepper)
	s.queue = New(s, seed, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))
	return s.queue
}

type stepper struct {
	queue *Queue
	now   time.Duration
}

func (s *stepper) Now() time.Duration     { return s.now }
func (s *stepper) SetAlarm(time.Duration) {}

func (s *stepper) Wait(done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		default:
		}
		if len(s.queue.events) == 0 {
			panic("sched: the only goroutine would wait forever")
		}
		s.now = max(s.now, s.queue.events[0].when)
		s.queue.RunDue()
	}
}
