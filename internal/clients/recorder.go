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
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/gotest/eventually"
	"github.com/distkit/dist/internal/scope"
)

// ErrNotDone is the one of package history.
var ErrNotDone = errors.New("not done")

// A Recorder judges the outcomes of a set of clients, and lets others wait for them. Its owner keeps the
// operations themselves. The owner's mutex guards the fields, and is held for each method unless that says otherwise.
type Recorder struct {
	Answers int   // operations that have succeeded
	Broken  error // what keeps the clients from going on, such as a panic

	mu      *sync.Mutex
	tally   *scope.Tally
	changed chan struct{} // closed at the next Wake; nil if nobody waits
}

// NewRecorder returns a Recorder that counts in the tally of a scope.
func NewRecorder(s *scope.Scope, mu *sync.Mutex) *Recorder { return &Recorder{mu: mu, tally: &s.Tally} }

// Outcome says what the error of an operation means. late says that its context had ended. A doubtful
// operation has failed by its client's word, but may yet take effect.
func Outcome(err error, late bool) (_ oplog.Outcome, doubtful bool) {
	switch {
	case err == nil:
		return oplog.OK, false
	case errors.Is(err, ErrNotDone):
		return oplog.Failed, late || check.Doubtful(err)
	}
	return oplog.Indeterminate, false
}

// Record counts an operation that has ended. serves says whether its success shows a trial that the system serves.
func (r *Recorder) Record(o oplog.Outcome, serves bool) {
	if o == oplog.OK {
		r.Answers++
	}
	r.tally.Operation(o == oplog.OK && serves)
	r.Wake()
}

// Wake has the conditions of Until evaluated again.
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

// Demand is Until for something that the system owes within a limit. It returns nil if the clients break.
func (r *Recorder) Demand(t testing.TB, limit time.Duration, cond func() bool) *eventually.Timeout {
	return eventually.Patiently(t, limit, func(ctx context.Context) bool { return r.Until(ctx, cond) || ctx.Err() == nil })
}

// Await is Until for a wait that the test has asked for, which has no limit. It returns an error that has to fail
// the test if -timeout is near, or a known crash has made the wait futile.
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

// Break ends all waits for good. It takes the mutex, and keeps the first error.
func (r *Recorder) Break(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Broken = cmp.Or(r.Broken, err)
	r.Wake()
}

// Rest returns how long a client rests after so many errors in a row. There may be nobody to answer, and each
// write whose outcome is unknown makes the check harder.
func Rest(errors int) time.Duration { return min(firstRest<<min(errors-1, 10), maxRest) }
