package scope

// A Wait is something that dist waits for the system under test to do.
type Wait int

// The waits.
const (
	ForCondition Wait = iota
	ForAnswers        // each of which is progress
)

// Waiting says that dist waits until done is called. A trial does not sit out such a wait behind a crash.
func (s *Scope) Waiting(w Wait) (done func()) {
	s.waits[w].Add(1)
	return func() { s.waits[w].Add(-1) }
}

// IsWaiting reports whether such a wait is in progress.
func (s *Scope) IsWaiting(w Wait) bool { return s.waits[w].Load() > 0 }
