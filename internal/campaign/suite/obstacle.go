package suite

import (
	"cmp"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/campaign"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file decides whether the simulation's verdict on a test counts.

// An obstacle says why it does not. It is zero if it does.
type obstacle struct {
	text    string // one line, the same for all tests that have it
	details string // of this test
	seed    uint64 // that shows it; 0 if none would show more than the text
}

// obstacleIn returns the obstacle in the result of a test's seeds so far. Unless real Go may have the last word, a failure or a
// skip is taken as it is.
func obstacleIn(r campaign.Result, mayFallBack bool) obstacle {
	o := cmp.Or(r.Tally.End, r.Shown)
	switch {
	case o == nil || r.Verdict == judge.Unknown:
		return obstacle{text: "a trial takes longer than -timeout", details: r.Reason}
	case r.Verdict == judge.Unusable:
		return obstacle{text: excerpt.FirstLine(o.Unsupported), details: callersIn(o.Unsupported), seed: o.Plan.Seed}
	case r.Failure != nil && (!mayFallBack || o.Simulation.Stuck != nil): // real Go would not look for those
		return obstacle{}
	case o.Simulation.Faked != nil:
		return obstacle{text: "it depends on " + subject(o.Simulation.Faked[0]), details: strings.Join(o.Simulation.Faked, "\n"), seed: o.Plan.Seed}
	case !mayFallBack:
		return obstacle{}
	case r.Failure != nil && r.Failure.NeverPassed:
		return obstacle{text: "it fails in every calm trial", details: o.Failure.Text, seed: r.Failure.Seed}
	case r.Failure != nil:
		return obstacle{}
	case hasSkip(o.Ordinary.Transcript) && o.Simulation.Denied != nil:
		return obstacle{text: "it skips after the simulation has denied it " + subject(o.Simulation.Denied[0]), seed: o.Plan.Seed}
	case r.Verdict == judge.Skipped && !o.Simulation.Unvaried: // as after a dial to a database on this machine
		return obstacle{text: "it skips itself in a simulation", seed: o.Plan.Seed}
	}
	return obstacle{}
}

// callersIn returns what follows the first line of a limit's text, without the frames of the standard library.
func callersIn(text string) (rest string) {
	_, all, _ := strings.Cut(text, "\n")
	for line := range strings.Lines(all) {
		if function, _, isFrame := strings.Cut(strings.TrimSpace(line), " at "); !isFrame || !(stack.Frame{Function: function}).IsStandard() {
			rest += line
		}
	}
	return rest
}

// subject returns what was denied or faked, without who has asked for it.
func subject(request string) string {
	thing, _ := facts.CutRequest(request)
	return thing
}

// hasSkip reports whether a test, or any of its subtests, was skipped.
func hasSkip(t *transcript.Test) bool {
	return t.Verdict == transcript.Skip || slices.ContainsFunc(t.Acts, func(a transcript.Act) bool { return a.Subtest != nil && hasSkip(a.Subtest) })
}
