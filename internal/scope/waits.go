package scope

import (
	"context"
	"sync"
)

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

// futility ends the waits that are in progress.
type futility struct {
	mu     sync.Mutex
	ctx    context.Context // nil until a wait asks for it
	cancel context.CancelFunc
}

// Futile returns a context that ends at the next call of GiveUp.
func (s *Scope) Futile() context.Context {
	if s.trial == nil { // nothing gives up, and a channel must not cross bubbles of synctest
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

// GiveUp makes the current waits time out at once. Later ones get their full time.
func (s *Scope) GiveUp() {
	f := &s.futility
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.cancel != nil {
		f.cancel()
	}
}
