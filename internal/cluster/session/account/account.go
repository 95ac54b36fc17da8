// Package account passes, fails or skips a test for its evidence. It acts on what package evidence decides.
package account

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sys/inputs"
)

func init() { scope.NotCovered = leaselog.ReportAlone } // until a session begins

// Settle accounts for the items of a workload, a sweep or a lease that has ended. Pass the met items too. It always returns: a test
// is skipped only at its end, since the rest of it may still fail.
//
// In a trial it only adds the items to the trial's result, since another trial may meet them, and so it may be called at any time
// and repeatedly. The outcome is then always a pass.
func Settle(t testing.TB, items ...evidence.Item) evidence.Outcome {
	t.Helper()
	if s := scope.Of(t); s.Isolated {
		s.Tally.AddEvidence(items...)
		return evidence.Pass
	}
	v := Decide(evidence.Evidence{Test: t.Name(), Failed: t.Failed(), Items: items})
	Act(t, t.Name(), v)
	return v.Outcome
}

// Overloaded accounts for a wait or a check that a scripted test has given up on an overloaded machine. Nothing is known about the
// system then, so the test cannot pass: accepting the gap only keeps a strict test from failing.
func Overloaded(t testing.TB, why string) {
	t.Helper()
	e := evidence.Evidence{Test: t.Name(), Items: evidence.List{evidence.Load.Unmet("", evidence.Chance, why)}}
	v := Decide(e)
	if v.Outcome == evidence.Pass {
		v = evidence.Policy{}.Decide(e)
	}
	Act(t, t.Name(), v)
}

// Decide applies the configured policy.
func Decide(e evidence.Evidence) evidence.Verdict {
	if len(e.Items.Unmet()) == 0 { // no policy matters
		return evidence.Policy{}.Decide(e)
	}
	c, err := config.Load(scope.ConfigDir)
	if err != nil {
		return evidence.Verdict{Outcome: evidence.Fail, Lines: []string{"not checked: cannot tell which gaps are allowed: " + err.Error()}}
	}
	return evidence.PolicyOf(c).Decide(e)
}

// Accepts reports whether a test passes although an item is unmet. Then it is not worth waiting for.
func Accepts(test string, item evidence.Item) bool {
	return Decide(evidence.Evidence{Test: test, Items: evidence.List{item}}).Outcome == evidence.Pass
}

// Act logs the verdict on a test, and fails t or has it skipped at its end. If t has already failed, it only logs the verdict. test
// is the name of t, or of the test that t is a part of.
func Act(t testing.TB, test string, v evidence.Verdict) {
	t.Helper()
	for _, line := range v.Notes {
		capture.Notef(t, "%s", line)
	}
	if v.Lines == nil {
		return
	}
	scope.NotCovered(test, v.Lines)
	if v.Outcome == evidence.Fail && !t.Failed() {
		capture.Errorf(t, "%v", finding.New(finding.Unknown, "not checked").Text(strings.Join(v.Lines, "\n")))
		return
	}
	for _, line := range v.Lines {
		Show(t, line)
	}
	if v.Outcome == evidence.Skip {
		inputs.Uncache() // the next run may have the evidence
		SkipAtEnd(t)
	}
}

// Show logs a line about a test that may not fail, and prints it too if the log would stay hidden.
func Show(t testing.TB, line string) {
	t.Helper()
	capture.Notef(t, "%s", line)
	shown := t.Failed() || testing.Verbose() && IsOfTesting(t) // Ginkgo hides the log of a spec that passes, even with -v
	if !shown {
		fmt.Fprintln(os.Stderr, line)
	}
}

// Relay passes on the gaps, by test, that another process has settled. They are in the test's log already.
func Relay(gaps map[string][]string, failed bool) {
	for _, test := range slices.Sorted(maps.Keys(gaps)) {
		scope.NotCovered(test, gaps[test])
		if !failed && !testing.Verbose() {
			fmt.Fprintln(os.Stderr, strings.Join(gaps[test], "\n"))
		}
	}
}

// SettleAfterTests is [Settle] for items that show only when all tests have run. It reports whether they fail the run.
func SettleAfterTests(test string, items ...evidence.Item) (fails bool) {
	v := Decide(evidence.Evidence{Test: test, Items: items})
	if v.Lines != nil {
		scope.NotCovered(test, v.Lines)
		fmt.Fprintln(os.Stderr, strings.Join(v.Lines, "\n"))
	}
	return v.Outcome == evidence.Fail
}
