package check

// A Model is the sequential specification of a store.
type Model[S, In, Out comparable] struct {
	Init S                    // the state of each key before all operations
	Key  func(In) string      // splits a history into independent parts; nil for one part
	Step func(S, In) (S, Out) // must be pure; called concurrently; may panic where it is undefined
}

// An Undefined is a step at which a model has panicked.
type Undefined struct {
	State, In any
	// Repeat takes the step again, for the caller to catch its panic. A stack trace for each would slow a search down.
	Repeat func()
}

func (m Model[S, In, Out]) undefined(state S, in In) *Undefined {
	return &Undefined{State: state, In: in, Repeat: func() { m.step(state, in) }}
}

// try takes a step, and reports false if the model panics. A search tries orders that never happened, so it
// reaches states that the model's author has had no reason to handle.
func (m Model[S, In, Out]) try(state S, in In) (next S, out Out, defined bool) {
	defer func() {
		if !defined {
			_ = recover()
		}
	}()
	next, out = m.step(state, in)
	return next, out, true
}

// step is Step, but also panics for results that cannot be compared, such as a slice in an interface.
func (m Model[S, In, Out]) step(state S, in In) (S, Out) {
	next, out := m.Step(state, in)
	_, _ = equal(next, next), equal(out, out)
	return next, out
}

func equal[T comparable](a, b T) bool { return a == b }
