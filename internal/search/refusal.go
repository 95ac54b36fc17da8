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
	if end.Failure.Unserved && !r.searcher.served { // Verdict blames the test's setup, unless a calm trial gets further
		needsEvidence = end.Plan.Vary != nil
	}
	if !needsEvidence {
		return
	}
	faultless := end.Plan.Calm()
	faultless.Steps = nil
	started, repeats := 0, 0
	r.searcher.Each(ctx, false, func() (trial.Spec, bool) {
		started++
		return trial.Spec{Plan: faultless, Replay: true, Brief: !end.Waited, Discard: true}, started <= faultlessTries
	}, func(_ trial.Spec, o Outcome) bool {
		// A body may inject faults of its own, which show in Hits.
		same := o.Failure.Refused && o.Failure.Signature == end.Failure.Signature && len(o.Hits) == 0
		if same {
			repeats++
		}
		return same
	})
	if repeats < faultlessTries {
		return
	}
	t.Verdicts[judge.Failed.String()]--
	t.Verdicts[judge.Unusable.String()]++
	end.Verdict = judge.Unusable
}
