package explore

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/distkit/dist/internal/excuse"
	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/finding"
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
		var e evidence
		for event := range strings.FieldsSeq(events) {
			switch event {
			case "skip":
				e.skipped = true
			case "abort":
				e.aborted = true
			case "full":
				e.diskFull = event
			case "misfit":
				e.misfit = event
			default:
				e.failures = append(e.failures, trialFailure{Finding: findings[event], text: event})
			}
		}
		j := e.judge()
		got := strings.TrimSpace(fmt.Sprint(j.verdict, " ", j.failure))
		if j.excuse != nil {
			got += ", " + j.excuse.Name
		}
		if j.timedOut {
			got += ", rerun"
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", events, got, want)
		}
	}
}

func TestVerdictOfSearch(t *testing.T) {
	pass := outcome{took: 4 * time.Second}
	starved := outcome{judgment: judgment{verdict: unknown, excuse: excuse.Starved}}
	unserved := outcome{judgment: judgment{verdict: failed, unserved: true}}
	idle := outcome{plan: faultplan.Plan{Steps: []faultplan.Step{{Kind: "kill-at"}}}, missed: map[int]string{0: "never fired"}}
	hit := outcome{plan: idle.plan, hits: map[string]int64{"kill-at": 1}}
	cutOff := func(took time.Duration, starved bool) outcome {
		return outcome{judgment: judgment{verdict: canceled}, took: took, starved: starved}
	}
	for _, test := range []struct {
		name   string
		trials []outcome
		series series
		want   verdict
		says   string
	}{
		{"some starved", []outcome{pass, starved}, series{}, passed, "1 trial timed out on an overloaded machine"},
		{"most starved", []outcome{pass, starved, starved}, series{}, unknown, "most verdicts are unknown"},
		{"never served", []outcome{unserved}, series{}, unusable, "check the test's setup"},
		{"served before", []outcome{pass, unserved}, series{}, failed, ""},
		{"cut off in time", []outcome{pass, cutOff(11*time.Second, false)}, series{}, passed, "1 trial cut off"},
		{"cut off late", []outcome{pass, cutOff(13*time.Second, false)}, series{}, unknown, "may be hung"},
		{"cut off late, and starved", []outcome{pass, cutOff(time.Minute, true)}, series{}, passed, "1 trial cut off"},
		{"cut off late by ^C", []outcome{pass, cutOff(time.Minute, false)}, series{interrupted: true}, passed, "1 trial cut off"},
		{"skipped or stuck", []outcome{{judgment: judgment{verdict: skipped}}, cutOff(time.Minute, false)}, series{}, unknown, "may be hung: -timeout cut it off after 1m0s, and no trial has passed"},
		{"some steps missed", []outcome{idle, hit}, series{}, passed, "1 step skipped"},
		{"all steps missed", []outcome{idle}, series{}, unknown, "no fault hit anything"},
		{"all steps of one trial missed", []outcome{idle}, series{single: true}, passed, "1 step skipped"},
		{"too few tries", []outcome{hit}, series{tries: 2}, unknown, "only 1 of 2 tries"},
	} {
		var r tally
		for _, o := range test.trials {
			if o.verdict == canceled {
				r.addCutOff(o)
			} else {
				r.count(o)
			}
			r.served = r.served || o.verdict == passed
		}
		if got, reason := r.judge(test.series); got != test.want || !strings.Contains(reason+r.details(), test.says) {
			t.Errorf("%s: got %v, want %v and %q: %s%s", test.name, got, test.want, test.says, reason, r.details())
		}
	}
}

func TestOrphans(t *testing.T) {
	pkg := fstest.MapFS{"a_test.go": {Data: []byte("func TestKept(t *testing.T) {}\nfunc TestOldAndNew(t *testing.T) {}")}}
	for _, name := range []string{"TestKept/a.json", "TestKept/renamed/a.json", "TestOld/a.json", "TestOld/b.json", "TestEmpty/README.md", "bundle/app.json"} {
		pkg["testdata/dist/"+name] = new(fstest.MapFile)
	}
	got := fmt.Sprint(orphans(pkg, func(dir string) bool { return dir == "testdata/dist/TestKept" }))
	if want := "[{testdata/dist/TestKept/renamed TestKept false} {testdata/dist/TestOld TestOld true}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPlanDirOfLongNames(t *testing.T) {
	long := "TestX/" + strings.Repeat("{ä:1}", 60)
	a, b := planDir(long+"a"), planDir(long+"b")
	if a == b || len(a) > maxName {
		t.Errorf("the directories are %s and %s", a, b)
	}
}

func TestKnownFailureHidesNoOther(t *testing.T) {
	accepted := finding.Finding{Kind: finding.Violation, Signature: "accepted"}
	for _, test := range []struct {
		beside finding.Finding
		want   verdict
	}{
		{accepted, known},
		{finding.Finding{Kind: finding.Unknown}, known},
		{finding.Finding{Kind: finding.Timeout, Load: load.Starved}, known},
		{finding.Finding{Kind: finding.Timeout, Load: load.Calm}, failed},
		{finding.Finding{Kind: finding.Violation, Signature: "another"}, failed},
		{finding.Finding{Kind: finding.Unusable}, unusable},
	} {
		joined := accepted
		joined.Also = []finding.Finding{test.beside}
		for _, failures := range [][]trialFailure{{{Finding: accepted}, {Finding: test.beside}}, {{Finding: joined}}} {
			if got := (evidence{failures: failures, known: []string{"accepted"}}).judge().verdict; got != test.want {
				t.Errorf("%+v: %v, want %v", failures, got, test.want)
			}
		}
	}
}

func TestResembles(t *testing.T) {
	// check is the judgment on a trial whose one message reports some findings.
	check := func(all ...finding.Finding) judgment {
		worst := all[0]
		worst.Also = all
		return evidence{failures: []trialFailure{{Finding: worst}}, known: []string{"accepted"}}.judge()
	}
	violation := func(signature string) finding.Finding {
		return finding.Finding{Kind: finding.Violation, Signature: signature}
	}
	stale, lost, diverged, accepted := violation("stale read"), violation("lost write"), violation("diverged"), violation("accepted")
	late := finding.Finding{Kind: finding.Timeout, Load: load.Calm, Signature: "liveness"}
	for _, test := range []struct {
		name string
		a, b judgment
		want bool
	}{
		{"the same timeout", check(late), check(late), true},
		{"one of two anomalies", check(stale, diverged), check(diverged), true},
		{"the second anomaly of each", check(stale, diverged), check(lost, diverged), true},
		{"other anomalies", check(stale), check(lost, diverged), false},
		{"only a timeout in common", check(stale, late), check(lost, late), false},
		{"only a known anomaly in common", check(stale, accepted), check(lost, accepted), false},
	} {
		if test.a.resembles(test.b) != test.want || test.b.resembles(test.a) != test.want {
			t.Errorf("%s: %+v resembles %+v: want %t", test.name, test.a, test.b, test.want)
		}
	}
}
