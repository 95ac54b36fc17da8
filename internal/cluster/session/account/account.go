// Package account tells a test what it has not covered. It acts on what package owed decides.
package account

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/sys/inputs"
)

// Settle accounts for the items of a workload, a sweep or a lease that has ended. Pass the met items too.
//
// In a trial it only adds them to the trial's result, since another trial may meet them, and so it may be called at any time
// and repeatedly. In an ordinary test it calls [Report].
func Settle(t testing.TB, items ...owed.Item) {
	t.Helper()
	if s := scope.Of(t); s.Isolated {
		s.Tally.Owe(items...)
		return
	}
	Report(t, owed.List(items).OutsideSearch())
}

// Report prints the gaps of a test, with or without -v, and fails the test for an unmet item that is required or, under
// DIST_STRICT, for a gap. A test that has already failed only logs its gaps: the failure may be why it has missed the rest.
func Report(t testing.TB, l owed.List) {
	t.Helper()
	a := settle(t.Name(), l)
	failures := a.Unchecked
	if a.GapsFail {
		failures = append(failures, "dist: "+owed.StrictFailure)
	}
	for _, line := range a.Accepted {
		capture.Notef(t, "%s", line)
	}
	for _, line := range a.Gaps {
		if failures != nil {
			capture.Notef(t, "%s", line)
		} else {
			Show(t, line)
		}
	}
	if failures != nil && !t.Failed() {
		capture.Errorf(t, "%v", finding.New(finding.Unknown, "not checked").Text(strings.Join(failures, "\n")))
	}
}

// Show logs a line that qualifies a pass, and prints it too if the log would stay hidden.
func Show(t testing.TB, line string) {
	t.Helper()
	capture.Notef(t, "%s", line)
	// Ginkgo hides the log of a spec that passes, even with -v.
	_, embedsT := t.(interface {
		Run(string, func(*testing.T)) bool
	})
	shown := t.Failed() || (testing.Verbose() && (scope.IsStandard(t) || embedsT))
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

// ReportAfterTests is [Report] for gaps that show only when all tests have run. It reports whether they fail the run.
func ReportAfterTests(test string, gaps ...owed.Item) (fails bool) {
	a := settle(test, gaps)
	for _, line := range a.Gaps {
		fmt.Fprintln(os.Stderr, line)
	}
	if a.GapsFail {
		fmt.Fprintln(os.Stderr, "dist:", owed.StrictFailure)
	}
	return a.GapsFail
}

// settle applies the configured policy, and passes the gaps on to the report and to distkit test.
func settle(test string, l owed.List) (a owed.Account) {
	if len(l.Unmet()) == 0 {
		return a
	}
	c, err := config.Load(scope.ConfigDir)
	if err != nil {
		return owed.Account{Unchecked: []string{"not checked: cannot tell which gaps are allowed: " + err.Error()}}
	}
	a = owed.PolicyOf(c).Settle(test, l)
	if a.Gaps != nil {
		scope.NotCovered(test, a.Gaps)
		inputs.Uncache() // a cached pass would have none
	}
	return a
}
