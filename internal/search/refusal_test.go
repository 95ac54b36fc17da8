package search

import (
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/searchtest"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/load"
)

func TestBlameForRefusal(t *testing.T) {
	refusal := searchtest.Failure(finding.Finding{Kind: finding.Timeout, Load: load.Calm, Refused: true}, "404")
	hang := searchtest.Failure(finding.Finding{Kind: finding.Timeout, Load: load.Calm}, "no response")
	ownFault := refusal
	ownFault.Hits = map[string]int64{"kill": 1}
	for name, test := range map[string]struct {
		goal   Goal
		trials []trial.Result // only the first has steps
		want   judge.Verdict
	}{
		"without faults":   {Goal{}, []trial.Result{refusal, refusal, refusal}, judge.Unusable},
		"after a fault":    {Goal{}, []trial.Result{refusal, {}}, judge.Failed},
		"by chance":        {Goal{}, []trial.Result{refusal, refusal, {}}, judge.Failed},
		"the body's fault": {Goal{}, []trial.Result{refusal, ownFault}, judge.Failed},
		"a hang":           {Goal{}, []trial.Result{hang}, judge.Failed},
		"a saved plan":     {Goal{Tries: 1}, []trial.Result{refusal}, judge.Failed},
	} {
		synctest.Test(t, func(t *testing.T) {
			test.trials[0].Plan.Steps = []faultplan.Step{{Kind: "kill"}}
			m := new(searchtest.System)
			m.Behave = func(s trial.Spec, _ *rand.Rand, _ int) trial.Result {
				if len(m.Specs) > 1 && (!s.Replay || len(s.Plan.Steps) > 0) {
					t.Errorf("%s: a rerun has faults: %+v", name, s)
				}
				return test.trials[len(m.Specs)-1]
			}
			r := NewTally(test.goal)
			newSearcher(m, 1, 1).Run(t.Context(), NewRandom(1), r)
			got, reason := r.Verdict()
			if got != test.want || r.With(got) != 1 || r.Trials() != 1 || strings.Contains(reason, "without any fault") != (got == judge.Unusable) {
				t.Errorf("%s: %v (%s), with the trials %v; want %v", name, got, reason, r.Verdicts, test.want)
			}
		})
	}
}
