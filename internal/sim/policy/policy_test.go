package policy

import (
	"strings"
	"testing"
)

func TestDecide(t *testing.T) {
	var (
		flake    = Failure{}
		constant = Failure{IsConstant: true}
		crash    = Failure{Kind: Crash, IsConstant: true}
		slow     = Failure{Needs: SlowMachine}
		onReal   = Failure{Kind: OnReal}
	)
	of := func(failures ...Failure) []Failure { return failures }
	const awaitsReal = "awaits real Go"
	for name, test := range map[string]struct {
		Evidence
		want Outcome
		says string // in the cause or the note, or awaitsReal; "" for none of those
	}{
		"a pass":                   {Evidence{}, Passes, ""},
		"a pass despite a denial":  {Evidence{Denial: "netlink"}, Passes, ""},
		"a limit":                  {Evidence{Limit: "exec"}, NotSimulated, awaitsReal},
		"a limit, and a real pass": {Evidence{Limit: "exec", Real: Passed}, NotSimulated, "exec"},
		"a limit, and a real skip": {Evidence{Limit: "exec", Real: Skipped}, Passes, ""},
		"a failure on real Go":     {Evidence{Limit: "exec", Real: Failed, Failures: of(onReal)}, Fails, "exec"},

		"a flake":                     {Evidence{Failures: of(flake)}, Fails, ""},
		"a flake after a denial":      {Evidence{Denial: "netlink", Failures: of(flake)}, Fails, ""},
		"a flake before a limit":      {Evidence{Limit: "exec", Real: Passed, Failures: of(flake)}, Fails, "exec"},
		"a flake that real Go lacks":  {Evidence{Real: Passed, Failures: of(flake)}, Fails, ""},
		"a flake among other tests":   {Evidence{Failures: of(Failure{PassesWithOthers: true})}, Fails, ""},
		"a slow machine":              {Evidence{Failures: of(slow)}, Warns, ""},
		"a split write":               {Evidence{Failures: of(Failure{Needs: SplitWrite})}, Warns, ""},
		"a crash on a slow machine":   {Evidence{Failures: of(Failure{Kind: Crash, Needs: SlowMachine})}, Fails, ""},
		"a flake beside a warning":    {Evidence{Failures: of(slow, flake)}, Fails, ""},
		"longer than go test allows":  {Evidence{Failures: of(Failure{Kind: TooLong})}, Warns, ""},
		"a known flake":               {Evidence{Failures: of(Failure{IsKnown: true})}, Passes, ""},
		"a flake beside a known one":  {Evidence{Failures: of(Failure{IsKnown: true}, flake)}, Fails, ""},
		"a known failure, every seed": {Evidence{Failures: of(Failure{IsKnown: true, IsConstant: true})}, Passes, ""},

		"every seed":                     {Evidence{Failures: of(constant)}, Warns, awaitsReal},
		"every seed, but not real Go":    {Evidence{Real: Passed, Failures: of(constant)}, Warns, ""},
		"every seed, and real Go":        {Evidence{Real: Failed, Failures: of(constant)}, Fails, ""},
		"every seed, in a replay":        {Evidence{IsReplay: true, Denial: "netlink", Failures: of(constant)}, Fails, ""},
		"every seed, after a denial":     {Evidence{Denial: "netlink", Real: Passed, Failures: of(constant)}, NotSimulated, "denies it netlink"},
		"every seed, without a sibling":  {Evidence{LacksPredecessor: true, Real: Passed, Failures: of(constant)}, NotSimulated, "earlier test"},
		"every seed, and TestMain's way": {Evidence{Real: Forgiven, Failures: of(constant)}, Passes, IsForgiven},

		"a data race, whatever else holds": {Evidence{Denial: "netlink", Real: Passed, Failures: of(Failure{Kind: Race, IsConstant: true, PassesWithOthers: true})}, Fails, ""},

		"a constant crash":               {Evidence{Failures: of(crash)}, Fails, ""},
		"a crash after a denial":         {Evidence{Denial: "netlink", Failures: of(crash)}, NotSimulated, awaitsReal},
		"the same, and on real Go":       {Evidence{Denial: "netlink", Real: Failed, Failures: of(crash)}, Fails, ""},
		"a late crash after a denial":    {Evidence{Denial: "netlink", Failures: of(Failure{Kind: Afterwards, IsConstant: true})}, Fails, ""},
		"it needs simulated others":      {Evidence{Failures: of(Failure{Kind: Crash, IsConstant: true, PassesWithOthers: true})}, Passes, DependsOnOthers},
		"a crash without the others":     {Evidence{MayNeedOthers: true, Failures: of(crash)}, Passes, awaitsReal},
		"the same, which needs them":     {Evidence{MayNeedOthers: true, Real: NeedsOthers, Failures: of(crash)}, Passes, DependsOnOthers},
		"the same, which does not":       {Evidence{MayNeedOthers: true, Real: Passed, Failures: of(crash)}, Fails, ""},
		"it needs real others":           {Evidence{Real: NeedsOthers, Failures: of(constant)}, Passes, DependsOnOthers},
		"it needs others, when shuffled": {Evidence{WantsAnyOrder: true, Failures: of(Failure{IsConstant: true, PassesWithOthers: true})}, Fails, ""},

		"a plain skip":          {Evidence{Skips: true}, Passes, ""},
		"a skip after a look":   {Evidence{Skips: true, MaySkipForLack: true}, NotSimulated, awaitsReal},
		"a skip after a denial": {Evidence{Skips: true, Denial: "netlink", Real: Passed}, NotSimulated, "denied it netlink"},
		"a skip in a replay":    {Evidence{Skips: true, Denial: "netlink", IsReplay: true}, Passes, ""},

		"nodes, and a slow machine": {Evidence{HasDirective: true, Failures: of(slow)}, Fails, ""},
		"nodes, and every seed":     {Evidence{HasDirective: true, Denial: "netlink", Failures: of(constant)}, Fails, ""},
		"nodes, and a limit":        {Evidence{HasDirective: true, Limit: "exec"}, NotSimulated, awaitsReal},
	} {
		d := Decide(test.Evidence)
		says := d.Cause + d.Note
		if d.AwaitsReal {
			says = awaitsReal
		}
		if d.Outcome != test.want || !strings.Contains(says, test.says) || (says == "") != (test.says == "") {
			t.Errorf("%s: got %+v, want the outcome %d and %q", name, d, test.want, test.says)
		}
	}
}

// Whatever else is known, a failure that some seed has got past is reported, and no further failure makes a verdict better.
func TestNoFlakeIsDropped(t *testing.T) {
	for bits := range 1 << 8 {
		is := func(bit int) bool { return bits>>bit&1 == 1 }
		for real := NotRun; real <= Forgiven; real++ {
			e := Evidence{HasDirective: is(0), IsReplay: is(1), WantsAnyOrder: is(2), LacksPredecessor: is(3), Skips: is(4), Real: real}
			if is(5) {
				e.Limit = "exec"
			}
			if is(6) {
				e.Denial = "netlink"
			}
			for kind := Check; kind <= OnReal; kind++ {
				for need := NoNeed; need <= SplitWrite; need++ {
					before := Decide(e).Outcome
					e.Failures = append(e.Failures, Failure{Kind: kind, Needs: need, PassesWithOthers: is(7)})
					d := Decide(e)
					if d.Failures[len(d.Failures)-1] < Warns || d.Outcome < before {
						t.Fatalf("%+v: got %+v", e, d)
					}
				}
			}
		}
	}
}
