package clients

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sys/load"
)

// ErrNotDone is the error that package history exports under the same name.
var ErrNotDone = errors.New("not done")

// A Recorder classifies and counts the outcomes of a set of clients, and lets other goroutines wait for them. Its owner stores
// the operations. The owner's mutex guards the fields, and must be held for each method unless the method says otherwise.
type Recorder struct {
	Answers int   // operations that have succeeded
	Broken  error // the error that has stopped the clients, such as a panic

	mu      *sync.Mutex
	tally   *scope.Tally
	load    func() load.State // since NewRecorder
	changed chan struct{}     // closed at the next Wake; nil if no goroutine is waiting
}

// NewRecorder returns a Recorder that counts in the tally of a scope.
func NewRecorder(s *scope.Scope, mu *sync.Mutex) *Recorder {
	return &Recorder{mu: mu, tally: &s.Tally, load: s.Stopwatch()}
}

// Outcome classifies the error of an operation. late is true if the operation's context was already done. An operation is
// doubtful if its client reports a definite failure, but it may still take effect.
func Outcome(err error, late bool) (_ oplog.Outcome, doubtful bool) {
	switch {
	case err == nil:
		return oplog.OK, false
	case errors.Is(err, ErrNotDone):
		return oplog.Failed, late || check.Doubtful(err)
	}
	return oplog.Indeterminate, false
}

// Record counts an operation that has ended. serves is true if its success proves to a trial that the system is available.
func (r *Recorder) Record(o oplog.Outcome, serves bool) {
	if o == oplog.OK {
		r.Answers++
	}
	r.tally.Operation(o == oplog.OK && serves)
	r.Wake()
}

// Wake makes the waiting calls of Until evaluate their conditions again.
func (r *Recorder) Wake() {
	if r.changed != nil {
		close(r.changed)
		r.changed = nil
	}
}

// Until reports whether a condition came true before ctx ended or the clients broke. It takes the mutex to
// evaluate the condition after each operation.
func (r *Recorder) Until(ctx context.Context, cond func() bool) bool {
	for {
		ok, changed := r.look(cond)
		if changed == nil || ctx.Err() != nil {
			return ok
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// look evaluates a condition with the mutex. changed is nil if there is nothing left to wait for.
func (r *Recorder) look(cond func() bool) (ok bool, changed <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	ok = cond()
	if ok || r.Broken != nil {
		return ok, nil
	}
	if r.changed == nil {
		r.changed = make(chan struct{})
	}
	return false, r.changed
}

// Demand is Until for a condition that the system must meet within a timeout. It returns nil if the condition is met or the
// clients break.
func (r *Recorder) Demand(t testing.TB, limit time.Duration, cond func() bool) *eventually.Timeout {
	return eventually.Patiently(t, limit, func(ctx context.Context) bool { return r.Until(ctx, cond) || ctx.Err() == nil })
}

// Await is Until for a wait that the test has requested, which has no timeout. It returns an error, which must fail the test,
// if -timeout is about to expire or a known crash has made the wait futile.
func (r *Recorder) Await(ctx context.Context, t testing.TB, s *scope.Scope, cond func() bool) (gaveUp error) {
	defer s.Waiting(scope.ForAnswers)()
	var late <-chan time.Time
	for answers, futile := -1, s.Futile(); ; {
		_, changed := r.look(func() bool {
			if r.Answers > answers { // clients that make progress get more of the time that is left
				answers, late = r.Answers, eventually.BeforeTimeout(t)
			}
			return cond()
		})
		if changed == nil {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		case <-late:
			return finding.Finding{Kind: finding.Timeout}.Text("-timeout is about to expire")
		case <-futile.Done():
			return finding.Futile()
		}
	}
}

// Break ends all current and future waits. It takes the mutex, and keeps the first error.
func (r *Recorder) Break(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Broken = cmp.Or(r.Broken, err)
	r.Wake()
}

// Rest returns how long a client backs off after a number of consecutive errors. No node may be able to answer, and each write
// with an unknown outcome makes the check harder.
func Rest(errors int) time.Duration { return min(firstRest<<min(errors-1, 10), maxRest) }
