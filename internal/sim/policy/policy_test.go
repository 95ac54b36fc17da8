package policy

import (
	"strings"
	"testing"
)

func TestDecide(t *testing.T) {
	var (
		usual    = Rules{RunsReal: true}
		noReal   = Rules{}
		replay   = Rules{IsReplay: true}
		dated    = Rules{RunsReal: true, HasDate: true}
		onlyHere = Rules{SteadyFails: true}
		shuffled = Rules{RunsReal: true, WantsAnyOrder: true}

		flake     = Failure{HasPassed: true, FailedTrials: 1}
		steady    = Failure{FailedTrials: SteadyTrials}
		early     = Failure{FailedTrials: SteadyTrials - 1}
		unvaried  = Failure{FailedTrials: 1, IsUnvaried: true}
		denied    = Failure{FailedTrials: SteadyTrials, Denial: "netlink"}
		dependent = Failure{FailedTrials: SteadyTrials, PassesWithOthers: true}
		race      = Failure{Source: Proof, FailedTrials: 1}
		onReal    = Failure{Source: RealGo}
	)
	known := func(degree Known, f Failure) Failure {
		f.Known = degree
		return f
	}
	of := func(real Real, failures ...Failure) Evidence { return Evidence{Real: real, Failures: failures} }
	const note = "depends on others"
	for name, test := range map[string]struct {
		Rules
		Evidence
		want Outcome
		says string // in the cause, or note; "" for neither
	}{
		"a pass":                       {usual, of(Passed), Passes, ""},
		"a failure only on real Go":    {usual, of(Failed, onReal), Fails, ""},
		"a limit, before real Go":      {usual, Evidence{Limit: "exec"}, Open, "exec"},
		"a limit, without real Go":     {noReal, Evidence{Limit: "exec"}, NotSimulated, "exec"},
		"a limit, and a real pass":     {usual, Evidence{Limit: "exec", Real: Passed}, NotSimulated, "exec"},
		"a limit, and a real skip":     {usual, Evidence{Limit: "exec", Real: Skipped}, Passes, ""},
		"a limit, and a real failure":  {usual, Evidence{Limit: "exec", Real: Failed, Failures: []Failure{onReal}}, Fails, "exec"},
		"a flake before a limit":       {usual, Evidence{Limit: "exec", Real: Passed, Failures: []Failure{flake}}, Fails, "exec"},
		"every seed, and then a limit": {usual, Evidence{Limit: "exec", Real: Passed, Failures: []Failure{early}}, NotSimulated, "exec"},

		"a flake":                          {usual, of(Passed, flake), Fails, ""},
		"a flake, before real Go":          {usual, of(NotRun, flake), Fails, ""},
		"it passes unless it is denied":    {usual, of(Passed, Failure{HasPassed: true, InCalm: true, CalmPasses: 9, Denial: "netlink"}), NotSimulated, "denies its request for netlink"},
		"only its race leads to a denial":  {usual, of(Passed, Failure{HasPassed: true, CalmPasses: calmEvidence, Denial: "netlink"}), Fails, ""},
		"a data race":                      {usual, of(Passed, race), Fails, ""},
		"a data race, whatever else holds": {usual, of(Passed, Failure{Source: Proof, Denial: "netlink", PassesWithOthers: true}), Fails, ""},

		"every seed, before real Go":    {usual, of(NotRun, steady), Open, ""},
		"every seed, without real Go":   {noReal, of(NotRun, steady), Open, ""},
		"every seed, but not real Go":   {usual, of(Passed, steady), NotSimulated, "every trial"},
		"its only seed":                 {usual, of(Passed, unvaried), NotSimulated, "every trial"},
		"too few seeds":                 {usual, of(Passed, early), Open, ""},
		"every seed, and real Go":       {usual, of(Failed, steady), Fails, ""},
		"every seed, after a denial":    {usual, of(Passed, denied), NotSimulated, "denies its request for netlink"},
		"every seed, in a replay":       {replay, of(NotRun, denied), Fails, ""},
		"every seed, under go test":     {onlyHere, of(NotRun, denied), Fails, ""},
		"every seed, at a date":         {dated, of(Passed, steady), Fails, ""},
		"a denial, at a date":           {dated, of(Passed, denied), NotSimulated, "netlink"},
		"it needs the others":           {usual, of(Passed, dependent), Passes, note},
		"the same, at a date":           {dated, of(Passed, dependent), Passes, note},
		"the same, when it is shuffled": {shuffled, of(Passed, dependent), Fails, ""},

		"a known flake":                 {usual, of(Passed, known(KnownAsFlake, flake)), Passes, ""},
		"the same, on real Go":          {usual, of(Failed, known(KnownAsFlake, flake), known(KnownAsFlake, onReal)), Passes, ""},
		"the same, in a replay":         {replay, of(NotRun, known(KnownAsFlake, early)), Passes, ""},
		"it has become steady":          {usual, of(Failed, known(KnownAsFlake, steady), known(KnownAsFlake, onReal)), Fails, ""},
		"a race has become steady":      {usual, of(Passed, known(KnownAsFlake, Failure{Source: Proof, FailedTrials: SteadyTrials})), Fails, ""},
		"a known steady failure":        {usual, of(Failed, known(KnownAlways, steady)), Passes, ""},
		"a flake beside a known one":    {usual, of(Passed, known(KnownAsFlake, flake), flake), Fails, ""},
		"it is steady only on real Go":  {usual, of(Failed, known(KnownAsFlake, Failure{Source: RealGo, FailedTrials: SteadyTrials})), Fails, ""},
		"a limit, under the floor":      {usual, Evidence{Limit: "exec", Real: Passed, NeedsSimulation: true}, Fails, "exec"},
		"a skip, under the floor":       {usual, Evidence{Limit: "exec", Real: Skipped, NeedsSimulation: true}, Passes, ""},
		"a real one beside a known one": {usual, of(Failed, known(KnownAlways, steady), onReal), Fails, ""},

		"a skip anywhere":       {usual, Evidence{Skips: true, Real: Skipped}, Passes, ""},
		"a skip only in trials": {usual, Evidence{Skips: true, Real: Passed}, NotSimulated, "skips itself"},
		"a skip, unchecked":     {noReal, Evidence{Skips: true}, Passes, ""},
		"a skip after a denial": {noReal, Evidence{Skips: true, Denial: "netlink"}, NotSimulated, "denies its request for netlink"},
		"a skip in a replay":    {replay, Evidence{Skips: true, Denial: "netlink"}, Passes, ""},
	} {
		d := test.Decide(test.Evidence)
		says := d.Cause
		if d.DependsOnOthers {
			says += note
		}
		if d.Outcome != test.want || !strings.Contains(says, test.says) || (says == "") != (test.says == "") {
			t.Errorf("%s: got %+v, want the outcome %d and %q", name, d, test.want, test.says)
		}
	}
}

// Whatever else holds, a new failure on real Go fails, and so does a flake. No further failure makes an outcome better.
func TestNothingIsForgiven(t *testing.T) {
	for bits := range 1 << 8 {
		is := func(bit int) bool { return bits>>bit&1 == 1 }
		rules := Rules{RunsReal: is(0), IsReplay: is(1), HasDate: is(2), WantsAnyOrder: is(3)}
		for real := NotRun; real <= Failed; real++ {
			e := Evidence{Skips: is(4), Real: real}
			if is(5) {
				e.Limit = "exec"
			}
			for source := Trial; source <= RealGo; source++ {
				before := rules.Decide(e).Outcome
				e.Failures = append(e.Failures, Failure{Source: source, HasPassed: source == Trial || is(6), PassesWithOthers: is(7)})
				if d := rules.Decide(e); d.Failures[len(d.Failures)-1] != Fails || d.Outcome < before {
					t.Fatalf("%+v, %+v: got %+v", rules, e, d)
				}
			}
		}
	}
}
