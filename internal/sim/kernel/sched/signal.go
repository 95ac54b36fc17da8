package sched

import "slices"

// A Signal wakes up the goroutines that wait for a change. The zero Signal is ready for use.
type Signal struct {
	waiting   chan struct{}
	observers []*func()
}

// Broadcast follows a change. It ends the current calls of Await, and calls the observers.
func (s *Signal) Broadcast() {
	s.Wake()
	for _, f := range s.observers {
		(*f)()
	}
}

// Wake only ends the current calls of Await.
func (s *Signal) Wake() {
	if s.waiting != nil {
		close(s.waiting)
		s.waiting = nil
	}
}

// Observe has each Broadcast call f, which must neither block nor call stop.
func (s *Signal) Observe(f func()) (stop func()) {
	s.observers = append(s.observers, &f)
	return func() {
		s.observers = slices.DeleteFunc(s.observers, func(other *func()) bool { return other == &f })
	}
}
