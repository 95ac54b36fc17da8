package exchange

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/sys/sleep"
)

// This file finds out whether opening a copy of the service destroys data, as a helper that empties the tables does. A run in
// which that happens says nothing about the request: it may fail for what the helper has deleted, or pass because a duplicate is
// gone. So runs without a fault are compared, which differ only in whether copies are opened during them.

// An Opener makes the members of a subject with a function of the test.
type Opener interface {
	// OpensForChecks reports whether each check now gets a new copy.
	OpensForChecks() bool
	// WatchOpens returns a function that reports whether any sweep in this process has been opening a copy since.
	WatchOpens() (opened func() bool)
	// CanOpenSpares reports whether WithSpares leaves the subject as it was.
	CanOpenSpares() bool
	// WithSpares calls f, during which a copy is opened only when f calls open. Such a copy serves nothing.
	WithSpares(ctx context.Context, f func(open func() error) error) error
	// KeepOne replaces all copies, which share no client, by one that is the only member, and serves the checks too.
	KeepOne(ctx context.Context) error
}

// ErrSetUp begins each error which says that the test's set-up has spoiled the current run.
var ErrSetUp = errors.New("not checked")

// An openVetting is what a sweep knows about its Opener.
type openVetting struct {
	plain  rehearsal // performs the requests without a fault, and leaves a failure in the run
	active bool      // the current run is one of a comparison

	// These say that a comparison has found no harm to a request, and to one that is repeated.
	plainIsSafe, repeatIsSafe bool
}

// canVetOpens reports whether a comparison may begin.
func (s *sweep) canVetOpens() bool {
	return s.Opener != nil && !s.opens.active && s.Opener.CanOpenSpares()
}

// vetOpensAhead returns an error if r is going to open a copy, and that destroys data.
func (r *run) vetOpensAhead(ctx context.Context) error {
	s := r.s
	if !s.canVetOpens() || s.opens.plainIsSafe || r.way != tap.Kill && !s.Opener.OpensForChecks() {
		return nil
	}
	failed, err := s.compareOpens(ctx, s.opens.plain)
	if err == nil && failed == nil { // it refills the connection pools
		failed, err = s.control(ctx, s.opens.plain, nil)
	}
	if err == nil && failed != nil {
		err = failed.unprovoked("the scenario fails in a run without a fault")
	}
	s.opens.plainIsSafe = err == nil
	return err
}

// watchOpens begins a run. The result ends it, and returns an error if the run has failed, and a copy that was opened meanwhile
// may have destroyed its data. That may also be the copy of a parallel sweep, which tends to have the same function.
func (r *run) watchOpens(ctx context.Context) (vet func() error) {
	s := r.s
	if s.Opener == nil {
		return func() error { return nil }
	}
	opened := s.Opener.WatchOpens()
	return func() (err error) {
		// After a failure through t, that of a comparison would go unnoticed.
		if r.failure == nil || r.failsThroughT() || !opened() || !s.canVetOpens() {
			return nil
		}
		var failed *run
		if s.opens.plainIsSafe { // one more run shows whether the new copy has replaced a client of this sweep
			failed, err = s.control(ctx, s.opens.plain, nil)
		} else {
			failed, err = s.compareOpens(ctx, s.opens.plain)
			s.opens.plainIsSafe = failed == nil && err == nil
		}
		// Only a retry may need the data, as with the keys that make it idempotent. But one process may keep those in memory, and
		// to lose them in a restart is a bug.
		if err == nil && failed == nil && !s.opens.repeatIsSafe && r.caught != nil && len(r.calls) > 1 && len(s.Members()) > 1 {
			failed, err = s.compareOpens(ctx, func(r *run) error { return r.twice(ctx) })
			s.opens.repeatIsSafe = failed == nil && err == nil
		}
		if !errors.Is(err, ErrSetUp) { // a comparison that was cut short excuses nothing
			return nil
		}
		return err
	}
}

// compareOpens returns an error if a rehearsal passes, but not when copies are opened during it. If it fails for some other reason,
// compareOpens returns that run.
func (s *sweep) compareOpens(ctx context.Context, f rehearsal) (failed *run, err error) {
	var slowest time.Duration
	opening := func(open func() error) error {
		defer func(began time.Time) { slowest = max(slowest, time.Since(began)) }(time.Now())
		return open()
	}
	waiting := func(func() error) error { return sleep.For(ctx, slowest) }

	if failed, err = s.control(ctx, f, nil); failed != nil || err != nil {
		return failed, err
	}
	suspect, err := s.control(ctx, f, opening)
	switch {
	case suspect == nil || suspect.starved || err != nil:
		return suspect, err
	case suspect.failsThroughT(): // no further failure would be noticed
		return nil, destroysData(suspect)
	}
	if failed, err = s.control(ctx, f, nil); failed != nil && !failed.starved && err == nil { // a fixture of all runs is gone
		return nil, destroysData(suspect)
	} else if failed != nil || err != nil {
		return failed, err
	}
	if failed, err = s.control(ctx, f, waiting); failed != nil || err != nil { // the data expires by itself in that time
		return nil, err
	}
	if failed, err = s.control(ctx, f, opening); failed != nil && err == nil {
		return nil, destroysData(suspect)
	}
	return suspect, err
}

// destroysData returns the error that ends the sweep, given a run that has failed because copies were opened.
func destroysData(r *run) error {
	return fmt.Errorf("%w: the function given to InProcess destroys data: a run without a fault passes, but not if that function is called during it: %w\n"+
		"dist calls it for each new copy, such as the one that replaces a killed copy: let it only connect, empty the tables once before InProcess, and create each run's data in Before", ErrSetUp, r.failure)
}

// maxDisturbed is how often a run of a comparison is repeated because a parallel sweep has opened a copy during it.
const maxDisturbed = 10

// control performs one run of a comparison, and returns it if it has failed. step, which may be nil, is called between the
// functions of the test, and may open a copy.
func (s *sweep) control(ctx context.Context, f rehearsal, step func(open func() error) error) (failed *run, err error) {
	s.opens.active = true
	defer func() { s.opens.active = false }()
	for range maxDisturbed {
		r, disturbed := s.newRun(), false
		err = s.Opener.WithSpares(ctx, func(open func() error) error {
			if step != nil {
				r.between = func() error { return step(open) }
			}
			opened := s.Opener.WatchOpens()
			defer func() { disturbed = step == nil && opened() }()
			return f(r)
		})
		if err != nil || r.failure == nil {
			return nil, cmp.Or(context.Cause(ctx), err)
		}
		if failed = r; !disturbed || r.failsThroughT() {
			break
		}
	}
	return failed, nil
}

// interlude is called between two functions of the test.
func (r *run) interlude() error {
	if r.between == nil {
		return nil
	}
	return r.between()
}

// twice performs a run without a fault, whose request is repeated on another member.
func (r *run) twice(ctx context.Context) error {
	s := r.s
	return r.perform(ctx, s.first(), nil, func() error {
		<-r.call(ctx, s.first(), s.limits.waitTimeout).done
		err := r.interlude()
		r.call(ctx, s.second(), s.limits.waitTimeout)
		return err
	})
}
