package search

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/searchtest"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/load"
)

func judged(r trial.Result) Outcome { return Outcome{r, judge.Trial(r, nil)} }

func TestVerdictOfSeries(t *testing.T) {
	type results = []trial.Result
	pass := trial.Result{Took: 4 * time.Second}
	unserved := searchtest.Failure(finding.Finding{Kind: finding.Timeout, Load: load.Calm, Unserved: true}, "no write")
	cutOff := func(took time.Duration, starved bool) trial.Result {
		return trial.Result{Aborted: true, Took: took, Starved: starved}
	}
	for _, test := range []struct {
		name   string
		trials results
		goal   Goal
		want   judge.Verdict
		says   string
	}{
		{"some starved", results{pass, starved}, Goal{}, judge.Passed, "1 trial timed out on an overloaded machine"},
		{"never served", results{unserved}, Goal{}, judge.Unusable, "check the test's setup"},
		{"served before", results{pass, unserved}, Goal{}, judge.Failed, ""},
		{"cut off in time", results{pass, cutOff(11*time.Second, false)}, Goal{}, judge.Passed, "1 trial cut off"},
		{"cut off late", results{pass, cutOff(13*time.Second, false)}, Goal{}, judge.Unknown, "may be hung"},
		{"cut off late, and starved", results{pass, cutOff(time.Minute, true)}, Goal{}, judge.Passed, "1 trial cut off"},
		{"cut off late by ^C", results{pass, cutOff(time.Minute, false)}, Goal{}, judge.Passed, "1 trial cut off"},
		{"skipped or stuck", results{{Skipped: "not today"}, cutOff(time.Minute, false)}, Goal{}, judge.Unknown, "may be hung: -timeout cut it off after 1m0s, and no trial has passed"},
		{"too few tries", results{pass}, Goal{Tries: 2}, judge.Unknown, "only 1 of 2 tries"},
	} {
		r := NewTally(test.goal)
		r.interrupted = strings.HasSuffix(test.name, "^C")
		for _, result := range test.trials {
			o := judged(result)
			if o.Verdict == judge.Canceled {
				r.addCutOff(o)
			} else {
				r.count(o)
			}
			r.served = r.served || o.Verdict == judge.Passed
		}
		if got, reason := r.Verdict(); got != test.want || !strings.Contains(reason+r.Details(), test.says) {
			t.Errorf("%s: got %v, want %v and %q: %s%s", test.name, got, test.want, test.says, reason, r.Details())
		}
	}
}

func TestCoverageDetails(t *testing.T) {
	c := NewTally(Goal{})
	c.add(judged(trial.Result{
		Plan: faultplan.Plan{Steps: []faultplan.Step{{Kind: "kill-at"}}}, Operations: 5,
		Hits: map[string]int64{"kill": 2, "cut": 0, "sever": 0, "loss": -1}, Sometimes: map[string]bool{"a": true, "b": false, "c": false},
		Reached: map[string]bool{"node-1": true, "node-2": false},
	}))
	c.add(judged(trial.Result{
		Excuses:  []excuse.Use{excuse.ActionError.Once("drain", "busy"), excuse.ActionError.Once("drain", "no leader")},
		Exits:    []trial.Exit{{Node: "node-1", Facts: exit.Facts{Cause: exit.UncleanStop}, Summary: "exit status 1"}, {Facts: exit.Facts{Cause: exit.Requested}}},
		Failures: undecided.Failures, Operations: 2,
		Hits: map[string]int64{"kill": 1, "cut": 4}, Sometimes: map[string]bool{"a": false, "b": true},
		Reached: map[string]bool{"node-1": false, "node-2": false},
	}))
	want := `2 trials (1 unknown), 7 operations
hits: cut 4, kill 3, loss (not counted)
never hit: kill-at, sever
never answered a client: node-2
Sometimes assertions: 2 of 3 held
  never held: c
excused: 1 trial could not be checked
  the first: out of time
excused: 1 node did not stop cleanly
  the last: node-1: exit status 1
excused: 2 actions ended with an error
  the last of drain: no leader`
	if got := c.Counts() + c.Details(); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
	c.add(judged(undecided))
	if got := c.Details(); !strings.Contains(got, "the first: out of time\n    at key 3") {
		t.Errorf("most verdicts are unknown, and the summary lacks the whole reason:%s", got)
	}
}

func TestItemsAreBounded(t *testing.T) {
	r := NewTally(Goal{})
	r.add(judged(trial.Result{Hits: map[string]int64{"kill": 1}, EvidenceItems: evidence.List{evidence.Request.Unmet("early", evidence.Chance, "404")}}))
	for i := range 50 {
		var items evidence.List
		for k := range 100 {
			items = append(items, evidence.Request.Met(fmt.Sprint(i, k)))
		}
		r.add(judged(trial.Result{EvidenceItems: items}))
	}
	r.add(judged(trial.Result{EvidenceItems: evidence.List{evidence.Request.Met("early"), evidence.Request.Unmet("late", evidence.Chance, "404")}}))
	if unmet := r.Due().Unmet(); len(r.EvidenceItems) > maxRequired || len(unmet) != 1 || unmet[0].Subject != "late" {
		t.Errorf("%d items, and these are not met: %v", len(r.EvidenceItems), unmet)
	}
}
