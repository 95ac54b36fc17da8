package suite

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file turns the evidence of a search into the parts of its tests.

// stuckIn is a goroutine that a trial has left stuck.
type stuckIn struct {
	facts.Stuck
	trialConfig trialConfig
}

// keep remembers what the output needs of a trial.
func (s *search) keep(t *attempt) {
	if s.shown == nil || rank(t) > rank(s.shown) {
		s.shown = t
	}
	if len(s.details) < usualSeeds && t.Failures == nil && t.Unsupported == nil {
		s.details = append(s.details, output.Trial(s.seedWord(t.trialConfig), t.Simulation))
	}
	if s.test.Faked == nil && s.alone == nil {
		s.test.Faked = t.Simulation.Faked
	}
	for _, found := range t.Simulation.Stuck {
		if !slices.ContainsFunc(s.stuck, func(old stuckIn) bool { return found.Resembles(old.Stuck) }) {
			s.stuck = append(s.stuck, stuckIn{found, t.trialConfig})
		}
	}
	for _, f := range s.failures {
		if f.seeds == 0 {
			f.seeds, f.first = s.seeds, t
		}
	}
}

// rank says how well a trial stands for its test. Greater is better.
func rank(t *attempt) int {
	switch log := t.logOf(t.top); {
	case log == nil || t.Unsupported != nil:
		return 0
	case t.Failures != nil:
		return 1
	case log.Verdict == transcript.Skip:
		return 2
	}
	return 3
}

// conclude ends a search. The package's shared trials have ended too.
func (s *search) conclude() {
	if s.seeds == 0 {
		return
	}
	for _, f := range s.failures {
		if !f.isExplained {
			s.describe(f)
		}
	}
	if s.alone != nil {
		s.concludeTogether()
		return
	}
	s.describeTest()
	for _, own := range s.order {
		hasStopped := own.stopped != nil && (own.name == s.test.Name || s.tally(s.test.Name).stopped == nil)
		if own.name != "" && (hasStopped || own.onlySkips() || own.failures != nil) {
			s.describePart(own, hasStopped)
		}
	}
}

// describeTest fills in what the trials have shown of the search's test as a whole.
func (s *search) describeTest() {
	t, own := s.test, s.tally(s.test.Name)
	t.Seeds, t.Verdict = s.seeds, transcript.Pass
	if s.KeepLogs || s.failures != nil {
		t.Log = s.shown.logOf(t.Name)
	}
	trials := plural.Of(s.seeds, "trial")
	if s.skipped > 0 && s.skipped < s.seeds {
		trials += fmt.Sprintf(" (%d skipped)", s.skipped)
	}
	t.Work = fmt.Sprintf("%s in %v, simulated", trials, t.Elapsed.Round(100*time.Millisecond))
	t.Details, t.Shown, t.SelectsNothing = s.details, s.shown.Result, s.shown.SelectsNothing && s.shown.omit == nil
	t.HitsNothing = s.missesAll() && s.seeds > idleSeeds
	for _, found := range s.stuck {
		key := fmt.Sprint(found.Kind, found.Function, found.Place)
		replay, isInTest := s.command(s.pkg, found.trialConfig).String(), strings.Contains(found.Place, "_test.go:")
		t.Stuck = append(t.Stuck, Stuck{Text: output.Stuck(found.Stuck), Replay: replay, Key: key, IsInTest: isInTest})
	}
	if own.onlySkips() || t.SelectsNothing {
		t.Verdict = transcript.Skip
	} else if own.shown == nil && own.stopped == nil && own.failures == nil {
		t.part(t.Name).Evidence.Limit = "its TestMain does not run it in a simulation"
	}
}

// describePart fills in what the trials have shown of a part that has not simply passed.
func (s *search) describePart(own *tally, hasStopped bool) {
	part := s.test.part(own.name)
	part.Failures, part.Evidence.Skips = own.failures, own.onlySkips()
	for _, f := range own.failures {
		f.Evidence.PassesWithOthers = !f.Evidence.HasPassed && s.pkg.together != nil && s.pkg.together.hasPassed(f.Test)
	}
	shown := own.skipped
	switch {
	case hasStopped:
		shown = own.stopped
		part.Evidence.Limit, part.Reason = shown.Unsupported.Line(), shown.Unsupported.Details()
		part.Limit, part.Seed = shown.Unsupported, shown.shownSeed()
		s.test.IsSearch = s.test.IsSearch || shown.Unsupported.IsSearch
	case own.failures != nil:
		shown, part.Reason = own.failures[0].trial, own.failures[0].Text
	}
	if shown.deniedTo(own.name) != nil && !hasStopped {
		denial := shown.likeliestDenial(own.name)
		part.Evidence.Denial, part.Reason = subject(denial), strings.TrimSpace(part.Reason+"\n"+denial.Request)
	}
	if !s.rules.IsReplay && !s.test.IsSearch {
		part.Shows = s.command(s.pkg, shown.trialConfig).String()
	}
}
