package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/sys/sleep"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A faultError is the error of a fault that could not be planned, injected or undone.
type faultError struct{ error }

func (e faultError) Unwrap() error { return e.error }

// unlessEnded wraps err in a faultError, unless the schedule has ended. Errors are expected after
// that, and not every client wraps its context's error.
func unlessEnded(ctx context.Context, err error) error {
	if sleep.HasEnded(ctx) && !errors.As(err, new(*diagnostics.Diagnosis)) {
		return err
	}
	return faultError{err}
}

// call calls the During or After function. A function that just holds the fault until the deadline
// returns nil or the context's error. Any other error at the deadline describes what the function
// was still waiting for.
func (s *schedule) call(ctx context.Context, wait func(context.Context) error) error {
	s.t.Helper()
	err := wait(ctx)
	if err != nil && err != ctx.Err() && ctx.Err() == context.DeadlineExceeded && s.o.Rounds == 0 {
		s.stalled = err
		capture.Notef(s.t, "nemesis: the deadline interrupted a wait: %v", err)
	}
	return err
}

// judge fails the test if the schedule, which ended with err, did not test what it was meant to. It
// returns the result of Run.
func (s *schedule) judge(ctx context.Context, err error) error {
	s.t.Helper()
	switch {
	case errors.As(err, new(faultError)):
		return s.fail(err)
	case !s.struck:
		return s.fail(fmt.Errorf("nemesis: no fault was injected before the schedule's context ended: %w", cmp.Or(err, ctx.Err())))
	case s.stalled != nil && len(s.strikes) == 1:
		return s.fail(fmt.Errorf("nemesis: the deadline expired before the first round completed: %w", s.stalled))
	case err == nil, ctx.Err() == context.Canceled, sleep.HasEnded(ctx) && s.o.Rounds == 0: // the schedule ended as the test intended
	default:
		err = s.failIfDropped(err)
	}
	if unreached := errors.Join(s.unreached(), s.outOfReach(), s.undamaged(), s.wasted()); unreached != nil && scope.Of(s.t).MayMiss {
		capture.Notef(s.t, "%v", unreached)
	} else if unreached != nil {
		return errors.Join(err, s.fail(unreached))
	}
	return err
}

// failIfDropped fails the test with an error from its own function, unless the test handles that error: some tests end a schedule
// by returning one. It returns the error for the caller of Run.
func (s *schedule) failIfDropped(err error) error {
	s.t.Helper()
	switch drops, isKnown := s.site.dropsResult(); {
	case !isKnown:
		s.returned = &watchedError{err: err}
		return s.returned
	case drops:
		s.fail(err)
	default: // the caller may drop it later
		capture.Notef(s.t, "nemesis: Run returns this error: %v", err)
	}
	return err
}

// failIfUnseen fails a test that has ended without looking at the error that failIfDropped has left to it.
func (s *schedule) failIfUnseen() {
	s.t.Helper()
	if e := s.returned; e != nil && !e.seen.Load() {
		s.fail(fmt.Errorf("%w\nRun has returned this error, and the test has not looked at it: if you expect it, check it with errors.Is", e.err))
	}
}

func (s *schedule) fail(err error) error {
	s.t.Helper()
	text := err.Error()
	if d, ok := errors.AsType[*diagnostics.Diagnosis](err); ok && s.t.Failed() { // the fault has already printed the full diagnosis
		text = strings.Replace(text, d.Error(), d.Line(""), 1)
	}
	capture.Errorf(s.t, "%v", finding.Classify(finding.Assertion, err).Text(text))
	return err
}

// An arming identifies one activation of a failpoint in a schedule.
type arming struct{ round, op int }

// unreached returns an error for the failpoints that were set in several rounds, and reached
// in none.
func (s *schedule) unreached() error {
	if len(s.armed) == 0 {
		return nil
	}
	hits := make(map[int]int64)
	for _, a := range private.Get(s.c).Applied() {
		if hits[a.Op.ID] = a.Hits; len(a.Op.Nodes) == 1 && private.Get(s.c).Harm(a.Op.Nodes[0]) == fault.Damaged {
			hits[a.Op.ID] = fault.Unknown // a damaged node is allowed to be down, and may have been
		}
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(s.armed)) {
		rounds, reached := make(map[int]bool), false
		for _, a := range s.armed[name] {
			rounds[a.round], reached = true, reached || hits[a.op] != 0
		}
		if len(rounds) > 1 && !reached {
			errs = append(errs, fmt.Errorf("nemesis: %s was set in %d rounds, but no node reached it: run a workload that reaches it in Options.During, or remove the fault", name, len(rounds)))
		}
	}
	return errors.Join(errs...)
}
