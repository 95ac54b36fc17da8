package campaign

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/searchtest"
)

func TestMarks(t *testing.T) {
	for name, c := range map[string]struct {
		marked         faultplan.Plan
		bug            bug
		replay, search judge.Verdict
		review         string
	}{
		"the bug is still there":  {planOf(fault.Kill), after(fault.Kill), judge.Known, judge.Passed, ""},
		"it is fixed":             {planOf(fault.Kill), noBug, judge.Passed, judge.Passed, "no longer fails"},
		"only the plan misses it": {planOf(fault.Reset), after(fault.Kill), judge.Passed, judge.Passed, `keep its "known" field`},
		"there is another":        {planOf(fault.Kill), after(fault.Pause), judge.Passed, judge.Failed, "no longer fails"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test := searchIn(t)
				put(t, test, "marked", c.marked, "lost after kill", "issue 7")
				campaign, replays := begin(t, test, realBackend(systemWith(c.bug)))
				want(t, "the replay", replays[0].Verdict, c.replay.String())
				want(t, "the search", campaign.Search(t.Context(), time.Minute, 0).Verdict, c.search.String())
				if got := strings.Join(campaign.ReviewMarks(), "\n"); !strings.Contains(got, c.review) || (got == "") != (c.review == "") {
					t.Errorf("the review is %q, want %q", got, c.review)
				}
			})
		})
	}
}

// A failure that also follows disk errors may be another bug than the marked one, which needs only a kill.
func TestMarkThatMayHideABugIsAGap(t *testing.T) {
	kill, both := planOf(fault.Kill), planOf(fault.Kill, fault.DiskFail)
	for _, c := range []struct {
		name           string
		marked, failed faultplan.Plan
		want           string
	}{
		{"only the trial has disk errors", kill, both, "[cause:lost]"},
		{"both have them", both, both, "[]"},
		{"neither has them", kill, kill, "[]"},
	} {
		failed := searchtest.LostWrite
		failed.Plan = c.failed
		var ms marks
		ms.add(&corpus.Entry{Path: "lost.json", File: faultplan.File{Plan: c.marked, Identity: failed.Failures[0].Identity}})
		ms.observe(failed)
		var gaps []string
		for _, item := range ms.gaps() {
			gaps = append(gaps, item.Name())
		}
		want(t, c.name, gaps, c.want)
	}
}
