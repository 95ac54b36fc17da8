package suite

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/text/transcript"
)

// trialOf returns a trial of TestA, from words. "sub" is a subtest that passes, "sub:line" one that fails at a line, and "sub!" one that is
// left out. "varied", "stalled" and "denied" are about the whole trial.
func trialOf(words string) *attempt {
	top := &transcript.Test{Name: "TestA", Verdict: transcript.Pass}
	t := &attempt{trialConfig: trialConfig{seed: 1}, Result: trial.Result{Transcript: &transcript.Test{Acts: []transcript.Act{{Subtest: top}}}}}
	for word := range strings.FieldsSeq(words) {
		name, lines, fails := strings.Cut("TestA/"+word, ":")
		switch {
		case word == "varied":
			t.seed = 168395486637038
		case word == "stalled":
			t.with = []vary.Kind{vary.Stall}
		case word == "denied":
			t.Denials = []facts.Limit{{Test: "TestA", Request: "netlink"}}
		case strings.HasSuffix(name, "!"):
			t.omit = append(t.omit, strings.TrimSuffix(name, "!"))
		case fails:
			top.Verdict, top.Acts = transcript.Fail, append(top.Acts, transcript.Act{Subtest: &transcript.Test{Name: name, Verdict: transcript.Fail}})
			for line := range strings.SplitSeq(lines, ":") {
				f := trial.Failure{Test: name, How: trial.Check, Callers: []stack.Frame{{File: line}}}
				f.Identity = finding.Identify(string(f.How), "", f.Callers)
				t.Failures = append(t.Failures, f)
			}
		default:
			top.Acts = append(top.Acts, transcript.Act{Subtest: &transcript.Test{Name: name, Verdict: transcript.Pass}})
		}
	}
	return t
}

func TestWhichFailuresAreFlakes(t *testing.T) {
	entries := map[string][]known.Entry{"TestA/x": {{Signature: "a check failed, in known", Seed: 1}}}
	// Each row is about the last failure of its first trial.
	for name, test := range map[string]struct {
		trials []string
		want   bool
	}{
		"it always fails":                         {[]string{"x:1", "varied x:1"}, false},
		"it passes once":                          {[]string{"x:1", "x:1", "varied x"}, true},
		"it passes only with a stall":             {[]string{"x:1", "stalled x"}, false},
		"a sibling passes":                        {[]string{"y x:1", "y x:1"}, false},
		"it fails earlier instead":                {[]string{"x:2", "varied x:1"}, false},
		"otherwise it has only a known failure":   {[]string{"x:known:2", "x:known"}, true},
		"that failure itself":                     {[]string{"x:known", "x:known"}, false},
		"it passes unless it is denied something": {[]string{"denied x:1", "x"}, false},
		"it also passes despite that":             {[]string{"denied x:1", "x", "denied x"}, true},
		"it also fails without that":              {[]string{"denied x:1", "x", "x:1"}, true},
		"only its race leads to a limit":          {[]string{"denied varied x:1", "x", "x", "x", "x", "x", "x"}, true},
		"its name differs with the seed":          {[]string{"port1:1", "port2"}, true},
		"its parent passes only without it":       {[]string{"x:1", "x!"}, false},
		"it passes only after a sibling":          {[]string{"y! x:1", "y x"}, false},
		"it also passes without the same sibling": {[]string{"y! x:1", "y! x"}, true},
	} {
		var e evidence
		for _, words := range test.trials {
			e.add(trialOf(words), entries)
		}
		f := e.failures[len(trialOf(test.trials[0]).Failures)-1]
		if got := f.Evidence.IsFlake(); got != test.want {
			t.Errorf("%s: got %+v, want a flake: %t", name, f.Evidence, test.want)
		}
	}
}

func TestWhatRealGoHasMadeOfAPart(t *testing.T) {
	var ended, crashed evidence
	ended.add(trialOf("x:1 y"), nil)
	ended.hasRunAll = true
	crash := trialOf("x:1")
	crash.Failures[0].IsFatal = true
	crashed.add(crash, nil)
	for name, want := range map[string][2]policy.Real{
		"TestA/x":       {policy.Failed, policy.Failed},
		"TestA/y":       {policy.Passed, policy.NotRun},
		"TestA/y/port1": {policy.Passed, policy.NotRun},
		"TestLater":     {policy.Skipped, policy.NotRun},
	} {
		if got := [2]policy.Real{ended.realResult(name), crashed.realResult(name)}; got != want {
			t.Errorf("%s: got %v after a whole run and after a crash, want %v", name, got, want)
		}
	}
}
