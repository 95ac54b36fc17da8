package judge

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/load"
)

func TestVerdictOfTrial(t *testing.T) {
	findings := map[string]finding.Finding{
		"violation": {Kind: finding.Violation}, "assertion": {Kind: finding.Assertion}, "mistake": {Kind: finding.Unusable},
		"accident": {Kind: finding.Accident}, "undecided": {Kind: finding.Unknown},
		"calm": {Kind: finding.Timeout, Load: load.Calm}, "starved": {Kind: finding.Timeout, Load: load.Starved},
		"unmeasured": {Kind: finding.Timeout, Load: load.Unmeasured},
	}
	// Each row has the events of a trial in order, and its verdict with the deciding failure and the excuse.
	for events, want := range map[string]string{
		"":                           "passed",
		"skip":                       "skipped",
		"abort":                      "cut off",
		"calm":                       "failed calm",
		"calm abort":                 "failed calm",
		"calm assertion":             "failed calm",
		"calm violation":             "failed violation",
		"starved":                    "unknown starved, starved",
		"starved mistake":            "unknown starved, starved",
		"starved assertion":          "failed assertion",
		"starved calm":               "failed calm",
		"starved violation":          "failed violation",
		"unmeasured":                 "failed unmeasured, rerun",
		"unmeasured abort":           "failed unmeasured, rerun",
		"unmeasured assertion":       "failed assertion",
		"calm accident":              "unknown accident, accident",
		"accident assertion":         "unknown accident, accident",
		"assertion accident":         "failed assertion",
		"mistake accident":           "unknown accident, accident",
		"accident violation":         "failed violation",
		"undecided":                  "unknown undecided, undecided",
		"undecided assertion":        "failed assertion",
		"undecided calm":             "failed calm",
		"mistake assertion":          "unusable mistake",
		"assertion mistake skip":     "failed assertion",
		"full violation":             "unusable full\nthe trial failed after that: violation",
		"full starved":               "unusable full\nthe trial failed after that: starved",
		"misfit":                     "unusable misfit",
		"misfit undecided violation": "failed violation",
	} {
		var r trial.Result
		for event := range strings.FieldsSeq(events) {
			switch event {
			case "skip":
				r.Skipped = event
			case "abort":
				r.Aborted = true
			case "full":
				r.DiskFull = event
			case "misfit":
				r.Unused = &trial.Failure{Text: event}
			default:
				r.Failures = append(r.Failures, trial.NewFailure(findings[event], event))
			}
		}
		j := Trial(r, nil)
		got := strings.TrimSpace(fmt.Sprint(j.Verdict, " ", j.Failure.Text))
		if j.Excuse != nil {
			got += ", " + j.Excuse.Name
		}
		if j.TimedOut {
			got += ", rerun"
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", events, got, want)
		}
	}
}

func TestKnownFailureHidesNoOther(t *testing.T) {
	accepted := finding.New(finding.Violation, "accepted")
	for _, test := range []struct {
		beside finding.Finding
		want   Verdict
	}{
		{accepted, Known},
		{finding.Finding{Kind: finding.Unknown}, Known},
		{finding.Finding{Kind: finding.Timeout, Load: load.Starved}, Known},
		{finding.Finding{Kind: finding.Timeout, Load: load.Calm}, Failed},
		{finding.New(finding.Violation, "another"), Failed},
		{finding.Finding{Kind: finding.Unusable}, Unusable},
	} {
		joined := accepted
		joined.Also = []finding.Finding{test.beside}
		for _, failures := range [][]finding.Finding{{accepted, test.beside}, {joined}} {
			if got := withAccepted(failures...).Verdict; got != test.want {
				t.Errorf("%+v: %v, want %v", failures, got, test.want)
			}
		}
	}
}

func TestResembles(t *testing.T) {
	// check is the judgment on a trial whose one message reports some findings.
	check := func(all ...finding.Finding) Judgment {
		worst := all[0]
		worst.Also = all
		return withAccepted(worst)
	}
	violation := func(signature string) finding.Finding {
		return finding.New(finding.Violation, signature)
	}
	stale, lost, diverged, accepted := violation("stale read"), violation("lost write"), violation("diverged"), violation("accepted")
	late := finding.Finding{Kind: finding.Timeout, Load: load.Calm, Identity: finding.Identity{Signature: "liveness"}}
	for _, test := range []struct {
		name string
		a, b Judgment
		want bool
	}{
		{"the same timeout", check(late), check(late), true},
		{"one of two anomalies", check(stale, diverged), check(diverged), true},
		{"the second anomaly of each", check(stale, diverged), check(lost, diverged), true},
		{"other anomalies", check(stale), check(lost, diverged), false},
		{"only a timeout in common", check(stale, late), check(lost, late), false},
		{"only a known anomaly in common", check(stale, accepted), check(lost, accepted), false},
	} {
		if test.a.Resembles(test.b) != test.want || test.b.Resembles(test.a) != test.want {
			t.Errorf("%s: %+v resembles %+v: want %t", test.name, test.a, test.b, test.want)
		}
	}
}

// withAccepted judges a trial with some failures, of which the signature "accepted" is known.
func withAccepted(failures ...finding.Finding) Judgment {
	var r trial.Result
	for _, f := range failures {
		r.Failures = append(r.Failures, trial.NewFailure(f, ""))
	}
	return Trial(r, finding.Set{{Signature: "accepted"}})
}

func TestVerdictOnExits(t *testing.T) {
	const fails, unusable = "failed", "unusable"
	moments := [...]exit.Moment{exit.InSetup, exit.InTest, exit.InFaults, exit.InTeardown}
	always := func(s string) [4]string { return [4]string{s, s, s, s} }
	for _, test := range []struct {
		facts exit.Facts
		want  [4]string // by moment: the excuse, or else the verdict
	}{
		{exit.Facts{Cause: exit.Requested}, always("passed")},
		{exit.Facts{Cause: exit.Injected}, always("passed")},
		{exit.Facts{Cause: exit.DiskFault, Panicked: true}, always("disk exit")},
		{exit.Facts{Cause: exit.Damaged, Start: true}, always("damaged node")},
		{exit.Facts{Cause: exit.Crashed, Completed: true}, always("finished")},
		{exit.Facts{Cause: exit.UncleanStop}, always("unclean stop")},
		{exit.Facts{Cause: exit.Crashed}, [...]string{"retried start", fails, fails, "unclean stop"}},
		{exit.Facts{Cause: exit.Crashed, Panicked: true}, [...]string{unusable, fails, fails, fails}},
		{exit.Facts{Cause: exit.CrashedStopping}, [...]string{"retried start", fails, fails, fails}},
		{exit.Facts{Cause: exit.Crashed, Awaited: true}, [...]string{"retried start", "expected exit", "expected exit", "unclean stop"}},
		{exit.Facts{Cause: exit.Crashed, Awaited: true, Panicked: true}, [...]string{unusable, fails, fails, fails}},
		{exit.Facts{Cause: exit.Crashed, Start: true}, [...]string{"retried start", "expected exit", "start in action", "unclean stop"}},
		{exit.Facts{Cause: exit.Crashed, Start: true, Panicked: true}, [...]string{unusable, "expected exit", fails, fails}},
		{exit.Facts{Cause: exit.Unstartable, Start: true}, [...]string{"retried start", fails, fails, fails}},
	} {
		for i, moment := range moments {
			e := trial.Exit{Facts: test.facts}
			e.Moment, e.Failure = moment, trial.NewFailure(finding.New(finding.Violation, "crash"), "")
			r := trial.Result{Exits: []trial.Exit{e}}
			j := Trial(r, nil)
			got := j.Verdict.String()
			if j.Verdict == Passed && len(j.Forgiven) == 1 {
				got = j.Forgiven[0].Name
			}
			if got != test.want[i] || Decisive(e, nil) == (j.Verdict == Passed) {
				t.Errorf("%+v: %s, want %s; decisive: %t", e, got, test.want[i], Decisive(e, nil))
			}
			known := finding.Set{{Signature: "crash"}}
			if got == fails && (Trial(r, known).Verdict != Known || Decisive(e, known)) {
				t.Errorf("%+v is known, and fails or ends its trial", e)
			}
		}
	}
}

func TestConsequencesOfKnownCrash(t *testing.T) {
	seconds := func(from, to time.Duration) finding.Span {
		return finding.Span{From: from * time.Second, To: to * time.Second}
	}
	for _, test := range []struct {
		name       string
		down, wait finding.Span
		expected   bool
		want       Verdict
	}{
		{"the node stays down", seconds(10, 0), seconds(20, 50), false, Known},
		{"it crashes during the wait", seconds(30, 31), seconds(20, 50), false, Known},
		{"it has recovered", seconds(10, 19), seconds(20, 50), false, Failed},
		{"it crashes in the teardown", seconds(51, 0), seconds(20, 50), false, Failed},
		{"a wrong answer", seconds(10, 0), finding.Span{}, false, Failed},
		{"the test has ended it", seconds(10, 0), seconds(20, 50), true, Failed},
	} {
		crash := trial.NewFailure(finding.New(finding.Violation, "crash"), "")
		r := trial.Result{
			Exits:    []trial.Exit{{Facts: exit.Facts{Cause: exit.Crashed, Moment: exit.InTest, Awaited: test.expected}, Down: test.down, Failure: crash}},
			Failures: []trial.Failure{trial.NewFailure(finding.Finding{Kind: finding.Assertion, Unanswered: test.wait}, "")},
			Unused:   &trial.Failure{Text: "the trial has not got as far as Faults"},
		}
		if got := Trial(r, finding.Set{crash.Identity}).Verdict; got != test.want {
			t.Errorf("%s: %v, want %v", test.name, got, test.want)
		}
	}
}
