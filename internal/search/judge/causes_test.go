package judge_test

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/searchtest"
	"github.com/distkit/dist/internal/search/trial"
)

func TestMarksNeedTheirCauses(t *testing.T) {
	plan := func(kinds string) (p faultplan.Plan) {
		for kind := range strings.FieldsSeq(kinds) {
			p.Steps = append(p.Steps, faultplan.Step{Kind: kind})
		}
		return p
	}
	loss, crash := searchtest.LostWrite.Failures[0], searchtest.Failure(finding.New(finding.Violation, "a node exited: panic"), "").Failures[0]
	for _, test := range []struct {
		failure       trial.Failure
		marked, found string
		unshrunk      bool
		want          judge.Verdict
	}{
		{loss, "power-off", "cut power-off-at", false, judge.Known},
		{loss, "kill", "power-off", false, judge.Known},
		{loss, "cut", "kill", false, judge.Known},
		{loss, "", "disk-fail", false, judge.Known},
		{loss, "power-off", "disk-fail kill", false, judge.Failed},
		{loss, "disk-fail power-off", "power-off", false, judge.Failed},
		{loss, "cut", "power-off", false, judge.Failed},
		{loss, "power-off", "kill", true, judge.Known},
		{crash, "power-off", "kill", false, judge.Known},
	} {
		mark := faultplan.File{Plan: plan(test.marked), Identity: test.failure.Identity, Unshrunk: test.unshrunk}.Mark()
		r := trial.Result{Plan: plan(test.found), Failures: []trial.Failure{test.failure}}
		if got := judge.Trial(r, finding.Set{mark}).Verdict; got != test.want {
			t.Errorf("%s, marked after %q, is %v after %q; want %v", mark.Signature, test.marked, got, test.found, test.want)
		}
	}
}
