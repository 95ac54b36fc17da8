package suite

import (
	"context"
	"slices"

	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/policy"
)

// This file follows each failure of a search from its first occurrence to its finding. A failure waits for that until some seed
// gets past it, or the search ends.

// A failureCase is a failure of one test, with all that is known about it.
type failureCase struct {
	first  occurrence
	seeds  int  // that had run by then
	inCalm bool // it has occurred in a calm trial
	rarity rarity
	policy.Failure

	finding  *Finding // nil while the failure has occurred with every seed
	excuse   *excuse  // nil unless it is a warning
	isRepeat bool     // its test was red already, so it is not reported
}

func (c *failureCase) isWaiting() bool { return c.finding == nil && !c.isRepeat }

// isRed reports whether nothing can excuse the failure any more.
func (c *failureCase) isRed() bool {
	return c.finding != nil && !c.IsConstant && policy.Decide(policy.Evidence{Failures: []policy.Failure{c.Failure}}).Outcome == policy.Fails
}

func (r *record) isRed() bool     { return slices.ContainsFunc(r.cases, (*failureCase).isRed) }
func (r *record) isWaiting() bool { return slices.ContainsFunc(r.cases, (*failureCase).isWaiting) }

// caseOf returns what is known about a failure; nil if it is new, or known to the user.
func (e *evidence) caseOf(f sim.PlainFailure) *failureCase {
	r := e.record(f.Test)
	if i := slices.IndexFunc(r.cases, func(c *failureCase) bool { return c.first.is(f) && !c.IsKnown }); i >= 0 {
		return r.cases[i]
	}
	return nil
}

func kindOf(f sim.PlainFailure) policy.Kind {
	switch {
	case f.How == sim.Race:
		return policy.Race
	case f.IsAfterEnd:
		return policy.Afterwards
	case f.How == sim.Panic, f.How == sim.Deadlock:
		return policy.Crash
	}
	return policy.Check
}

// noteFailures records the failures of a trial, and explains all that need not wait any longer. The error is the machine's trouble,
// or context.Canceled.
func (s *search) noteFailures(ctx context.Context, a attempt) error {
	for _, f := range a.run.Failures {
		o := occurrence{a, f}
		if s.noteKnown(o) || s.isReplay() && s.seeds > 1 { // the further seeds of a replay only show what is constant
			continue
		}
		c := s.caseOf(f)
		if c == nil {
			c = &failureCase{first: o, seeds: s.seeds, Failure: policy.Failure{Kind: kindOf(f)}}
			s.record(f.Test).cases = append(s.record(f.Test).cases, c)
		} else if c.isWaiting() && len(lackedBy(a.run, f.Test)) < len(lackedBy(c.first.run, f.Test)) {
			c.first, c.seeds = o, s.seeds
		} else if c.excuse != nil {
			if err := s.reconsider(ctx, c, o); err != nil {
				return err
			}
		}
		c.inCalm = c.inCalm || a.isCalm()
		c.rarity.add(a.recipe.with)
	}
	for _, r := range s.order {
		for _, c := range r.cases {
			if !c.isWaiting() || s.awaitsPass(c) && s.isConstant(c) {
				continue
			}
			if c.isRepeat = r.isRed() && !s.Accept; c.isRepeat {
				continue
			}
			err := s.investigate(ctx, c)
			if s.noteVerdict(c); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitsPass reports whether it would matter if a failure were constant. In a shared trial it is not, since its test has passed alone.
func (s *search) awaitsPass(c *failureCase) bool {
	isOnlyReplay := s.isReplay() && len(s.pkg.searches) == 1
	return c.Kind != policy.Afterwards && c.Kind != policy.Race && !s.isTogether() && !isOnlyReplay
}

// reconsider takes another occurrence of a warning. The same line may fail for a reason that has no excuse.
func (s *search) reconsider(ctx context.Context, c *failureCase, o occurrence) error {
	if isExcused, err := s.isExcused(ctx, c.excuse, o); isExcused || err != nil {
		return err
	}
	again := &failureCase{first: o, seeds: s.seeds, Failure: policy.Failure{Kind: c.Kind}}
	if err := s.investigate(ctx, again); err != nil {
		return err
	}
	if again.excuse != nil {
		c.excuse = c.excuse.or(again.excuse)
	} else {
		*c = *again
		s.noteVerdict(c)
	}
	return nil
}

// noteVerdict follows the investigation of a failure. One that is red ends the search, unless some subtests are left to search.
func (s *search) noteVerdict(c *failureCase) {
	if !c.isRed() || s.Accept {
		return
	}
	s.hasFailure.Store(true)
	if s.For > 0 || c.finding.IsHang { // the result may take long
		s.announce(s.pkg, c.finding)
	}
	s.isOver = s.isOver || c.first.Test == s.base.top
}
