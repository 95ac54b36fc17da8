package search

import (
	"context"

	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

// faultlessTries is how many fresh clusters have to repeat a refusal. A race at startup may well hit one.
const faultlessTries = 2

// blameRefusal turns the failure that has ended a search into a mistake in the test, if the system refuses the workload's
// requests even without faults. A saved plan keeps the meaning that it was saved with.
func (r *series) blameRefusal(ctx context.Context) {
	t, end := r.tally, r.tally.End
	if end == nil || end.Verdict != judge.Failed || t.goal.Tries > 0 {
		return
	}
	needsEvidence := end.Failure.Refused
	if end.Failure.Unserved && !r.stage.served { // Verdict blames the test's setup, unless a calm trial gets further
		needsEvidence = end.Plan.Vary != nil
	}
	if !needsEvidence {
		return
	}
	last, always := r.stage.WithoutFaults(ctx, *end, faultlessTries, func(o Outcome) bool {
		return o.Failure.Refused && o.Failure.Signature == end.Failure.Signature
	})
	last.Discard()
	if !always {
		return
	}
	t.Verdicts[judge.Failed.String()]--
	t.Verdicts[judge.Unusable.String()]++
	end.Verdict = judge.Unusable
}

// WithoutFaults runs a failed trial again, without its steps and variations, and reports whether each of so many tries is alike. If so,
// it returns the last one, with its artifacts.
func (s Stage) WithoutFaults(ctx context.Context, failure Outcome, tries int, isAlike func(Outcome) bool) (last Outcome, always bool) {
	plan := failure.Plan.Calm()
	plan.Steps = nil
	started, repeats := 0, 0
	s.Each(ctx, false, func() (trial.Spec, bool) {
		started++
		return trial.Spec{Plan: plan, Replay: true, Try: started, Brief: !failure.Waited, Discard: started < tries}, started <= tries
	}, func(spec trial.Spec, o Outcome) bool {
		if !spec.Discard {
			last = o
		}
		if o.HasFaults() || !isAlike(o) {
			return false
		}
		repeats++
		return true
	})
	if repeats < tries {
		last.Discard()
		return Outcome{}, false
	}
	return last, true
}
