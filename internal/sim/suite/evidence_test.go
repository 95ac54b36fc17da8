package suite

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/text/transcript"
)

// trialOf returns a trial of TestA, from words. "sub" is a subtest that passes, "sub:line" one that fails at a line, and "sub!" one that is
// left out. "varied" and "denied" are about the whole trial.
func trialOf(words string) attempt {
	top := &transcript.Test{Name: "TestA", Verdict: transcript.Pass}
	a := attempt{recipe: recipe{seed: 1}, run: sim.PlainRun{Log: &transcript.Test{Acts: []transcript.Act{{Subtest: top}}}}}
	for word := range strings.FieldsSeq(words) {
		name, lines, fails := strings.Cut("TestA/"+word, ":")
		switch {
		case word == "varied":
			a.recipe.seed = 168395486637038
		case word == "denied":
			a.run.Limits = []job.Limit{{Test: "TestA", Request: "netlink"}}
		case strings.HasSuffix(name, "!"):
			a.omitted = append(a.omitted, strings.TrimSuffix(name, "!"))
		case fails:
			top.Verdict, top.Acts = transcript.Fail, append(top.Acts, transcript.Act{Subtest: &transcript.Test{Name: name, Verdict: transcript.Fail}})
			for line := range strings.SplitSeq(lines, ":") {
				a.run.Failures = append(a.run.Failures, sim.PlainFailure{Test: name, Callers: []stack.Frame{{File: line}}})
			}
		default:
			top.Acts = append(top.Acts, transcript.Act{Subtest: &transcript.Test{Name: name, Verdict: transcript.Pass}})
		}
	}
	return a
}

func TestWhichFailuresAreConstant(t *testing.T) {
	// Each row is about the last failure of its first trial.
	for name, test := range map[string]struct {
		trials []string
		want   bool
	}{
		"it always fails":                         {[]string{"x:1", "varied x:1"}, true},
		"it passes once":                          {[]string{"x:1", "x:1", "varied x"}, false},
		"a sibling passes":                        {[]string{"y x:1", "y x:1"}, true},
		"it gets past one of two failures":        {[]string{"x:1:2", "x:1"}, false},
		"it fails earlier instead":                {[]string{"x:2", "varied x:1"}, true},
		"it needs a variation":                    {[]string{"varied x:1", "x:2", "x:2"}, false},
		"a limit may show at either line":         {[]string{"denied varied x:1", "denied x:2", "denied x:2"}, true},
		"it passes unless it is denied something": {[]string{"denied x:1", "x"}, true},
		"it also passes despite that":             {[]string{"denied x:1", "x", "denied x"}, false},
		"only its race leads to a limit":          {[]string{"denied varied x:1", "x", "x", "x", "x", "x", "x"}, false},
		"its name differs with the seed":          {[]string{"port1:1", "port2"}, false},
		"its parent passes only without it":       {[]string{"x:1", "x!"}, true},
		"it passes only after a sibling":          {[]string{"y! x:1", "y x"}, true},
		"it also passes without the same sibling": {[]string{"y! x:1", "y! x"}, false},
	} {
		var e evidence
		for _, words := range test.trials {
			e.add(trialOf(words))
		}
		first := trialOf(test.trials[0])
		c := &failureCase{first: occurrence{first, first.run.Failures[len(first.run.Failures)-1]}, inCalm: first.isCalm()}
		if got := e.isConstant(c); got != test.want {
			t.Errorf("%s: constant: %t, want %t", name, got, test.want)
		}
	}
}
