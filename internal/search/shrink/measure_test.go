package shrink

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/searchtest"
	"github.com/distkit/dist/internal/search/trial"
)

func exit(lastLine string) trial.Result {
	return searchtest.Failure(finding.Finding{Kind: finding.Violation, Identity: finding.Identity{Signature: "exit", Detail: lastLine}}, "")
}

func TestMeasure(t *testing.T) {
	// Each row has the last line of an exit without and with steps: "" for a pass, and "any" for chance.
	for lines, want := range map[[2]string]string{
		{"bye", "bye"}:     "0 steps, 3 tries, finished: true, broad: false",
		{"", "bye"}:        "6 steps, 3 tries, finished: false, broad: false",
		{"another", "bye"}: "6 steps, 3 tries, finished: false, broad: false",
		{"", ""}:           "6 steps, 20 tries, finished: false, broad: false",
		{"", "any"}:        "6 steps, 3 tries, finished: false, broad: true",
		{"any", "any"}:     "0 steps, 3 tries, finished: true, broad: true",
	} {
		m := &searchtest.System{Behave: func(s trial.Spec, _ *rand.Rand, _ int) trial.Result {
			line := lines[min(len(s.Plan.Steps), 1)]
			if line == "" {
				return trial.Result{}
			}
			return exit(strings.Replace(line, "any", s.Name, 1))
		}}
		synctest.Test(t, func(t *testing.T) {
			failure := exit("bye")
			failure.Plan = numberedPlan(6)
			k := shrinkerOf(m, 1, failure)
			r := Measure(t.Context(), k.searcher, k.failure, func(Result) {})
			got := fmt.Sprintf("%d steps, %d tries, finished: %t, broad: %t", len(r.Plan.Steps), r.Tries, r.Finished, r.Broad)
			if got != want || len(m.Specs) > 7 {
				t.Errorf("%q: %s after %d trials, want %s", lines, got, len(m.Specs), want)
			}
		})
	}
}

func TestRareFailureLosesChanceDetail(t *testing.T) {
	m := new(searchtest.System)
	m.Behave = func(s trial.Spec, _ *rand.Rand, _ int) trial.Result {
		if len(m.Specs) <= 6 || !hasSteps(s.Plan, 2) {
			return trial.Result{}
		}
		return exit(s.Name)
	}
	if c, k, _ := shrinkSteps(t, m, 1, 6, exit("bye")); !k.broad || len(c.plan.Steps) != 1 || k.other != nil {
		t.Errorf("%d steps, broad: %t, another failure: %t", len(c.plan.Steps), k.broad, k.other != nil)
	}
}
