package scope

import (
	"context"
	"sync"
)

// A Wait is a kind of event in the system under test that dist waits for.
type Wait int

// The waits.
const (
	ForCondition Wait = iota
	ForAnswers        // each answer counts as progress
)

// Waiting records that dist is waiting, until done is called. After a crash, a trial does not let such a wait run to its timeout.
func (s *Scope) Waiting(w Wait) (done func()) {
	s.waits[w].Add(1)
	return func() { s.waits[w].Add(-1) }
}

// IsWaiting reports whether such a wait is in progress.
func (s *Scope) IsWaiting(w Wait) bool { return s.waits[w].Load() > 0 }

// futility holds the context through which GiveUp cancels the waits in progress.
type futility struct {
	mu     sync.Mutex
	ctx    context.Context // nil until a wait asks for it
	cancel context.CancelFunc
}

// Futile returns a context that ends at the next call of GiveUp.
func (s *Scope) Futile() context.Context {
	if s.trial == nil { // only trials give up, and a channel must not cross synctest bubbles
		return context.Background()
	}
	f := &s.futility
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ctx == nil || f.ctx.Err() != nil {
		f.ctx, f.cancel = context.WithCancel(context.Background())
	}
	return f.ctx
}

// GiveUp makes the current waits time out at once. Later waits get their full time.
func (s *Scope) GiveUp() {
	f := &s.futility
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.cancel != nil {
		f.cancel()
	}
}
