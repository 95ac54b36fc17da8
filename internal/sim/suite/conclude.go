package suite

import (
	"fmt"
	"slices"
	"strings"
	"time"

	seeds "github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file turns the evidence of a search into the parts of its tests.

// stuckIn is a goroutine that a trial has left stuck.
type stuckIn struct {
	facts.Stuck
	recipe recipe
}

// keep remembers what the output needs of a trial.
func (s *search) keep(t *trial) {
	if s.shown == nil || rank(t) > rank(s.shown) {
		s.shown = t
	}
	if len(s.details) < seeds.PlainTrials && t.Failures == nil && t.Stop == nil {
		s.details = append(s.details, output.Trial(fmt.Sprint("-seed=", t.seed), t.Facts))
	}
	for _, found := range t.Facts.Stuck {
		if !slices.ContainsFunc(s.stuck, func(old stuckIn) bool { return found.Resembles(old.Stuck) }) {
			s.stuck = append(s.stuck, stuckIn{found, t.recipe})
		}
	}
	for _, f := range s.failures {
		if f.seeds == 0 {
			f.seeds = s.seeds
		}
	}
}

// rank says how well a trial stands for its test. Greater is better.
func rank(t *trial) int {
	switch log := t.logOf(t.top); {
	case log == nil || t.Stop != nil:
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
	t.Details = strings.Join(append([]string{fmt.Sprintf("%s in %v, simulated", plural.Of(s.seeds, "trial"), t.Elapsed.Round(100*time.Millisecond))}, s.details...), "\n")
	for _, found := range s.stuck {
		key := fmt.Sprint(found.Kind, found.Function, found.Place)
		t.Stuck = append(t.Stuck, Stuck{Text: output.Stuck(found.Stuck), Replay: s.command(s.pkg, found.recipe), Key: key})
	}
	if own.onlySkips() || s.shown.SelectsNothing && s.shown.omit == nil {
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
		part.Evidence.Limit, part.Reason = shown.Stop.Text, shown.Stop.Details
		s.test.HasNodes = s.test.HasNodes || shown.Stop.NeedsNodes
	case own.failures != nil:
		shown, part.Reason = own.failures[0].trial, own.failures[0].Text
	}
	if shown.deniedTo(own.name) != nil && !hasStopped {
		denial := shown.likeliestDenial(own.name)
		part.Evidence.Denial, part.Reason = subject(denial), strings.TrimSpace(part.Reason+"\n"+denial.Request)
	}
	if !s.rules.IsReplay && !s.test.HasNodes {
		part.Shows = s.command(s.pkg, shown.recipe)
	}
}
