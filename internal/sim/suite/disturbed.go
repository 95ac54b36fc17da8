package suite

import (
	"context"
	"slices"
	"time"

	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/trial"
)

// This file keeps the tests on real Go from failing a trial by what they do to the machine's files. A trial does not see the files that
// they create: see job.Before. If it fails after it has used any that they may have changed, its search is parked until they have
// ended. Each error is an infrastructure error, or context.Canceled.

// parks parks the search at a trial, if the real tests may be to blame for that.
func (s *search) parks(t *attempt) bool {
	if !s.isUnparked && t.Simulation.SawChange && s.hasNewFailure(t) {
		s.parked = t
	}
	return s.parked != nil
}

// isNew reports whether the search has not had a failure before.
func (s *search) isNew(occurred trial.Failure) bool {
	return !slices.ContainsFunc(s.failures, func(f *Failure) bool { return f.Is(occurred) && f.Gist() == occurred.Gist() })
}

func (s *search) hasNewFailure(t *attempt) bool { return slices.ContainsFunc(t.Failures, s.isNew) }

// awaitsReal waits for the end of the real tests until some time, and reports whether they are still running.
func (s *search) awaitsReal(ctx context.Context, until time.Time) bool {
	defer func(began time.Time) { s.waited += time.Since(began) }(time.Now())
	select {
	case <-s.realEnded():
	case <-time.After(time.Until(until)):
	case <-ctx.Done():
	}
	select {
	case <-s.realEnded():
		return false
	default:
		return true
	}
}

// unpark runs the parked trial again, now that the files stay as they are, and takes it. But they may not be as they were. If an
// earlier trial would now fail too, that is no evidence of a flake, and the search begins again.
func (s *search) unpark(ctx context.Context) error {
	t, err := s.try(ctx, s.parked.trialConfig)
	if err != nil {
		return err
	}
	control := t
	if s.shown != nil && s.hasNewFailure(t) {
		if control, err = s.try(ctx, s.shown.trialConfig); err != nil {
			return err
		}
	}
	needed, err := s.neededFiles(ctx, control)
	if err != nil {
		return err
	}
	s.parked, s.isUnparked = nil, needed == nil // other parts may need other files
	if needed == nil && (control == t || !s.hasNewFailure(control)) {
		return s.take(ctx, t)
	}
	s.base.before.Except = slices.Concat(s.base.before.Except, needed)
	if s.isOver = s.failures != nil && needed == nil; s.failures == nil { // any that it has had are from before the change, and count
		s.restart()
	}
	return nil
}

// maxHidden is how many hidden files neededFiles tries one by one.
const maxHidden = 8

// neededFiles returns the hidden files with which a part passes that has a new failure in a trial; nil if there are none. A file that a
// real test has replaced looks like one that it has created.
func (s *search) neededFiles(ctx context.Context, t *attempt) ([]string, error) {
	i, hidden := slices.IndexFunc(t.Failures, s.isNew), t.Simulation.Hidden
	if i < 0 || hidden == nil {
		return nil, nil
	}
	choices := slices.Collect(slices.Chunk(hidden[:min(len(hidden), maxHidden)], 1))
	for _, files := range append(choices, []string{"/"}) {
		c := t.trialConfig
		c.before.Except = slices.Concat(c.before.Except, files)
		with, err := s.try(ctx, c)
		if err != nil {
			return nil, err
		}
		failsAgain := func(f trial.Failure) bool { return f.Test == t.Failures[i].Test && s.isNew(f) }
		if with.Unsupported == nil && !slices.ContainsFunc(with.Failures, failsAgain) {
			return files, nil
		}
	}
	return nil, nil
}

// restart forgets the trials of a search that has had no failure.
func (s *search) restart() {
	s.evidence, s.cursor = evidence{}, cursor{source: s.seedSource(s.pkg.repetition)}
	s.seeds, s.skipped, s.cpu, s.efforts, s.allotted = 0, 0, 0, facts.Efforts{}, 0
	s.shown, s.details, s.stuck = nil, nil, nil
}

// finishParked ends the searches of a package that are parked, once the real tests have ended. Under -for, each gets the rest of its
// share of the time.
func (r *run) finishParked(ctx context.Context, p *Package) error {
	for _, s := range p.withTogether() {
		if s.parked == nil {
			continue
		}
		<-r.realEnded()
		share := r.For
		if !r.IsForEach {
			share /= time.Duration(max(r.tests.Load(), 1))
		}
		if err := s.advance(ctx, s.firstSeeds(), time.Now().Add(share-s.test.Elapsed+s.waited)); err != nil {
			return err
		}
	}
	return nil
}
