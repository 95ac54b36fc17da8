package suite

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file turns the evidence of a search that has ended into the units of its tests.

// conclude ends the search of one test. The package's shared trials have ended too. The error is the machine's trouble, or that of -debug.
func (s *search) conclude(ctx context.Context) error {
	if s.seeds == 0 {
		return nil
	}
	t := s.test
	t.Seeds, t.Verdict = s.seeds, transcript.Pass
	if s.shown.run.Failures == nil {
		t.Length = s.shown.run.Facts.Length
	}
	t.HasPassedSeeds = s.seeds > 1 && s.hasPassed(t.Name, 0) && s.record(t.Name).stop == nil
	if s.KeepLogs {
		t.Log = logOf(s.shown.run.Log, t.Name)
	}
	t.Details = strings.Join(append([]string{fmt.Sprintf("%s in %v, simulated", plural.Of(s.seeds, "trial"), t.Elapsed.Round(100*time.Millisecond))}, s.details...), "\n")
	if top := s.record(t.Name); top.skips && top.endings == nil || s.shown.run.SelectsNothing && len(s.shown.omitted) == 0 {
		t.Verdict = transcript.Skip
	} else if s.shown.run.Log.Find(t.Name) == nil && top.stop == nil && top.cases == nil {
		top.stop = &limit{text: "its TestMain does not run it in a simulation", recipe: s.shown.whole()}
	}
	if faked := s.record("").faked; faked != nil && s.record(t.Name).faked == nil { // by TestMain
		s.record(t.Name).faked = faked
	}
	for _, r := range s.order {
		if r.name == "" {
			continue
		} else if r.name != t.Name && s.record(t.Name).stop != nil { // real Go runs all of it
			r.stop, r.faked = nil, nil
		}
		u, err := s.unitOf(ctx, r)
		if err != nil {
			return err
		}
		if d := u.decide(); d.Outcome != policy.Passes || d.AwaitsReal || u.Findings != nil {
			t.Units = append(t.Units, u)
		}
	}
	if s.Debug {
		return s.debug(ctx)
	}
	return nil
}

// unitOf returns all that the trials have shown of a test or a subtest.
func (s *search) unitOf(ctx context.Context, r *record) (*Unit, error) {
	u := &Unit{Name: r.name, NeedsNodes: r.needsNodes, Evidence: policy.Evidence{IsReplay: s.isReplay(), WantsAnyOrder: s.Shuffle == "on"}}
	e := &u.Evidence
	e.Skips = r.skips && r.endings == nil
	if e.Skips { // as after a dial to a database on this machine, or without what another test was to set up
		e.MaySkipForLack = r.name == s.test.Name && s.isVaried || s.followsLimit(r)
	}
	shown := limit{recipe: s.shown.whole()}
	switch {
	case r.stop != nil:
		e.Limit, shown = r.stop.text, *r.stop
		if err := s.tryAlone(ctx, u, r.stop.recipe); err != nil {
			return nil, err
		}
	case r.faked != nil:
		e.Limit, shown = r.faked.text, *r.faked
	case r.denied != nil:
		e.Denial, shown = r.denied.text, *r.denied
	}
	for _, c := range r.cases {
		if c.isWaiting() {
			if err := s.explainConstant(ctx, c); err != nil {
				return nil, err
			}
			u.NeedsSiblings = r.name != s.test.Name
			e.LacksPredecessor = e.LacksPredecessor || slices.ContainsFunc(c.first.omitted, func(name string) bool { return s.record(name).stop != nil })
			e.MayNeedOthers = c.Kind == policy.Crash && s.mayNeedOthers(c.first)
			shown.details, shown.recipe = strings.TrimSpace(c.first.Text+"\n"+shown.details), c.first.whole()
		}
	}
	u.Findings = r.findings()
	if u.Reason = shown.details; !s.isReplay() && !r.needsNodes {
		u.Shows = s.command(s.pkg, shown.recipe)
	}
	return u, nil
}

// followsLimit reports whether a test or a subtest comes after one that has to run on real Go.
func (s *search) followsLimit(r *record) bool {
	isLimited := func(t *Test) bool {
		return slices.ContainsFunc(t.Units, func(u *Unit) bool { return u.Evidence.Limit != "" }) && !isExample(t.Name)
	}
	hasStop := func(sibling *record) bool { return sibling.stop != nil }
	return slices.ContainsFunc(s.order[:slices.Index(s.order, r)], hasStop) || slices.ContainsFunc(s.pkg.Tests[:slices.Index(s.pkg.Tests, s.test)], isLimited)
}

// tryAlone finds out whether a subtest also gets as far as its limit without its siblings.
func (s *search) tryAlone(ctx context.Context, u *Unit, c recipe) error {
	if u.Name == s.test.Name || s.isReplay() {
		return nil
	}
	c.Selection = sim.Selection{Run: s.runPattern([]string{u.Name}), Skip: s.Selection.Skip}
	a, err := s.attempt(ctx, c, nil)
	u.NeedsSiblings = a.run.Stop == nil && a.run.Failures == nil
	return unlessCanceled(err)
}

// mayNeedOthers reports whether some test that may run before a failure has not shared a trial with it.
func (s *search) mayNeedOthers(o occurrence) bool {
	earlier := s.pkg.Tests
	if log := o.run.Log.Find(s.test.Name); s.Shuffle == "" && (log == nil || !log.IsParallel) {
		earlier = earlier[:slices.Index(earlier, s.test)]
	}
	// A test that is red does not count: the command fails anyway, and a second deadlock is to be shown at once too.
	return slices.ContainsFunc(earlier, func(t *Test) bool { return t != s.test && s.pkg.isLeftOut(t) && !t.isRed() })
}

// maxNarrowed is how many subtests of a test that always fail get a replay and an explanation of their own. Each costs a few trials.
const maxNarrowed = 20

// explainConstant gives its finding to a failure that no seed has got past.
func (s *search) explainConstant(ctx context.Context, c *failureCase) error {
	c.IsConstant = true
	c.PassesWithOthers = s.pkg.together != nil && s.pkg.together.hasPassed(c.first.Test, 0)
	o, err := c.first, error(nil)
	if s.constants++; c.PassesWithOthers {
		if shared := s.pkg.together.shown; shared != nil && shared.run.Log.Find(o.Test) != nil {
			s.test.graft(shared.run.Log.Find(o.Test))
		}
	} else if s.constants <= maxNarrowed {
		o, err = s.onlySubtest(ctx, o, true)
	}
	cause := "it fails with every seed, even without any variation"
	if s.hasPassed(o.Test, 0) {
		cause = "it fails whenever it lacks something"
	}
	c.finding = s.findingOf(o, c.seeds)
	if c.PassesWithOthers || s.constants > maxNarrowed || err != nil {
		c.finding.Text.Causes = append([]string{cause}, denials(o)...)
		return unlessCanceled(err)
	}
	return unlessCanceled(s.showCause(ctx, c, o, shrunk{PlainTrial: o.recipe.trial()}, cause))
}

// findings returns those of the failures that are to be reported.
func (r *record) findings() (all []*Finding) {
	for _, c := range r.cases {
		if c.finding != nil {
			c.finding.Failure = c.Failure
			all = append(all, c.finding)
		}
	}
	return all
}

// concludeTogether ends the search of the shared trials.
func (s *search) concludeTogether() {
	s.pkg.TogetherTrials = s.seeds
	for _, r := range s.order {
		u := &Unit{Name: r.name, IsTogether: true, Evidence: policy.Evidence{IsReplay: s.isReplay()}}
		if r.stop != nil {
			u.Evidence.Limit, u.Reason, u.Shows = "the tests cannot run together: "+r.stop.text, r.stop.details, s.command(s.pkg, r.stop.recipe)
		}
		if r.cases == nil && r.stop == nil {
			continue
		}
		t := s.pkg.testOf(r.name)
		u.Findings = slices.DeleteFunc(r.findings(), t.hasFlake)
		u.Evidence.LacksPredecessor = slices.ContainsFunc(u.Findings, func(f *Finding) bool { return f.IsConstant && f.Kind == policy.Crash })
		if len(u.Findings) > 0 || r.stop != nil {
			t.Units = append(t.Units, u)
		}
	}
}

// hasFlake reports whether the test's own search has found a failure too, as it may under -for, and at least as bad.
func (t *Test) hasFlake(f *Finding) bool {
	return slices.ContainsFunc(t.Units, func(u *Unit) bool {
		return slices.ContainsFunc(u.Findings, func(own *Finding) bool {
			isAsBad := own.Needs == policy.NoNeed || f.Needs != policy.NoNeed
			return own.Test == f.Test && own.origin == f.origin && (own.Outcome == policy.Fails || !own.IsConstant && isAsBad)
		})
	})
}

// noteLength adds a warning if a trial that has passed would have run into the timeout of go test.
func (s *search) noteLength(a attempt) {
	length, r := a.run.Facts.Length, s.record(s.base.top)
	hasWarning := slices.ContainsFunc(r.cases, func(c *failureCase) bool { return c.Kind == policy.TooLong })
	if s.Timeout == 0 || length <= s.Timeout || a.run.Failures != nil || a.run.Stop != nil || hasWarning || s.isReplay() {
		return
	}
	o := occurrence{a, sim.PlainFailure{Test: s.base.top, How: sim.TooLong}}
	o.Text = fmt.Sprintf("it takes %v of virtual time, so go test would end it at its -timeout of %v", length.Round(time.Second), s.Timeout)
	if slices.ContainsFunc(s.tests, func(name string) bool { return s.isTogether() && s.members[name].length > s.Timeout }) { // that has the warning
		return
	}
	if !s.noteKnown(o) {
		c := &failureCase{first: o, Failure: policy.Failure{Kind: policy.TooLong}, finding: s.findingOf(o, s.seeds)}
		c.finding.Text = result.Text{Headline: "it passes only in a simulation", Problem: o.Text}
		r.cases = append(r.cases, c)
	}
}

// debug opens a trial in Delve: the first that has failed, or else one that has passed.
func (s *search) debug(ctx context.Context) error {
	a := *s.shown
	if i := slices.IndexFunc(s.order, func(r *record) bool { return r.cases != nil }); i >= 0 {
		a = s.order[i].cases[0].first.attempt
	}
	if a.run.Stop != nil {
		return nil
	}
	if err := s.simulator(s.pkg, a.whole(), "").DebugPlain(ctx, a.recipe.trial(), a.run.Facts.Fingerprint, s.Progress); err != nil {
		return fmt.Errorf("-debug: %w", err)
	}
	return nil
}
