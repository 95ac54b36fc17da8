package suite

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	seeds "github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file finds out what a failure needs, and words that.

const (
	// shrinkingCost is the CPU time for finding out which variations a failure needs. A project can have many flaky tests.
	shrinkingCost = 5 * time.Second
	// narrowingCost is the CPU time in which a subtest has to fail by itself, for its replay to run only that.
	narrowingCost = 2 * time.Second
)

// announce shows a failure at once.
func (r *run) announce(p *Package, f *Finding) {
	problem := f.Text.Problem
	if !f.IsHang {
		problem = excerpt.FirstLine(problem)
	}
	r.Progress(fmt.Sprintf("%s of %s fails with -seed=%d: %s", f.Test, p.Path, f.Entry.Seed, problem))
}

// investigate gives a flake its finding, with the fewest tests and variations that it needs, and any excuse. The error is the
// machine's trouble or context.Canceled, and leaves the finding less precise.
func (s *search) investigate(ctx context.Context, c *failureCase) (err error) {
	o := c.first
	if sibling := s.explainedSibling(c); sibling != nil {
		isAlike := sibling.excuse == nil
		if !isAlike {
			isAlike, err = s.isExcused(ctx, sibling.excuse, o)
		}
		if isAlike || err != nil {
			c.Needs, c.excuse, c.finding = sibling.Needs, sibling.excuse, s.findingOf(o, c.seeds)
			return err
		}
	}
	var others []string
	if s.isTogether() {
		o, others, err = s.fewestTests(ctx, o)
	} else {
		o, err = s.onlySubtest(ctx, o, false)
	}
	c.finding = s.findingOf(o, c.seeds)
	if err != nil {
		return err
	}
	text := &c.finding.Text
	if len(others) > 0 {
		isLikely, err := s.failsAgain(ctx, o)
		if err != nil {
			return err
		} else if isLikely {
			text.Causes = []string{"it needs to run together with " + listOf(others)}
		} else {
			text.Causes = []string{"it has failed together with " + listOf(others) + ", but so rarely that it may not need them"}
		}
		c.IsConstant = s.lacksTestBetween(c.first, others)
	}
	if repeat, err := s.rerun(ctx, o.attempt, o.recipe.trial()); err != nil {
		return err
	} else if repeat.Facts.Fingerprint != o.run.Facts.Fingerprint {
		text.Notes = append(text.Notes, "the simulation may not repeat exactly: a second run had another fingerprint")
	}

	least, needs := s.fewestVariations(ctx, o), ""
	if vary.Stalled(least.yielded) > 0 { // needless stalls spoil other waits, which an excuse would then have to cover
		least = s.singleYields(ctx, o, least)
	}
	if c.Kind == policy.Check {
		if c.excuse, err = s.findExcuse(ctx, o, least); c.excuse != nil {
			c.Needs, needs = c.excuse.need, c.excuse.text
		}
	}
	return cmp.Or(err, s.showCause(ctx, c, o, least, needs))
}

// singleYields shrinks a trial to the yields that its failure needs, and records it. It does nothing the second time.
func (s *search) singleYields(ctx context.Context, o occurrence, least shrunk) shrunk {
	if least.isExplained {
		return least
	}
	least.isExplained = true
	why := s.simulatorOf(s.pkg, o.whole(), "").ExplainPlain(ctx, least.PlainTrial, o.PlainFailure, s.Verbose)
	if why == nil {
		return least
	}
	least.why, least.yielded = why, why.Yielded
	if len(why.Yields) < vary.MaxSingles {
		least.Singles = &why.Yields
	}
	if why.IsMinimal {
		least.Plan.Vary, least.proven = least.Plan.Vary.ForYields(why.Yields), append(least.proven, vary.Yield, vary.Stall)
	}
	return least
}

// showCause adds to the finding of a failure what it needs, and its table. The log and the replay become those of the trial with
// single yields. needs, unless it is "", stands for the list of its variations.
func (s *search) showCause(ctx context.Context, c *failureCase, o occurrence, least shrunk, needs string) error {
	least = s.singleYields(ctx, o, least)
	f, why := c.finding, least.why
	if needs != "" {
		f.Text.Causes = append(f.Text.Causes, needs)
	} else {
		f.Text.Causes = append(f.Text.Causes, output.Needs(least.Plan.Vary, least.proven)...)
	}
	f.Text.Causes = append(f.Text.Causes, output.Yields(least.Plan.Vary, least.yielded)...)
	if least.Plan.Vary == nil && s.isReplay() || c.IsConstant { // otherwise some seeds have passed despite them
		f.Text.Causes = append(f.Text.Causes, denials(o)...)
	}
	if why == nil {
		return ctx.Err()
	}
	var err error
	r := o.recipe
	if r.shrunk = vary.NewShrunk(least.Plan.Schedule, least.Plan.Vary, why.Yields); r.shrunk != nil && !o.isCalm() {
		var a attempt
		a, err = s.attempt(ctx, r, o.omitted)
		if again, occurs := o.in(a); occurs {
			short := s.findingOf(again, 0)
			f.Log, f.Text.Problem, f.Text.Next = short.Log, short.Text.Problem, short.Text.Next
		}
	}
	f.Text.Causes = append(f.Text.Causes, why.Lines(f.Text)...)
	return err
}

// explainedSibling returns a flake of another subtest with the same origin, or nil. A table can have hundreds of those.
func (s *search) explainedSibling(c *failureCase) *failureCase {
	for _, r := range s.order {
		for _, other := range r.cases {
			isExplained := other.finding != nil && other.finding.Text.Causes != nil && !other.IsKnown && !other.IsConstant
			if isExplained && other.first.Test != c.first.Test && other.first.Origin() == c.first.Origin() && !s.isTogether() {
				return other
			}
		}
	}
	return nil
}

// findingOf words a failure that has occurred after so many seeds, without its causes.
func (s *search) findingOf(o occurrence, seeds int) *Finding {
	c, id := o.whole(), o.Identity()
	f := &Finding{Test: o.Test, Log: o.run.Log.Find(o.Test), IsHang: o.How == sim.Hang || o.How == sim.Deadlock}
	f.origin = o.Origin()
	f.IsEndless = o.How == sim.Deadlock || f.IsHang && s.Timeout > 0 && o.At > s.Timeout
	if o.Test == o.recipe.top {
		f.Log = logOf(o.run.Log, o.Test)
	}
	f.Entry = known.Failure{
		Package: s.pkg.Path, Test: o.Test, Signature: id.Signature, Code: id.Code,
		Seed: c.seed, Shuffle: c.shuffle, With: c.with, Without: c.without,
	}
	f.Entry.Run, f.Entry.Skip = c.patterns()
	f.Text = result.Text{
		Headline: fmt.Sprintf("the test fails with -seed=%d, after %s", c.seed, plural.Of(seeds, "seed")),
		Problem:  o.Text,
		Next:     []result.Item{{Label: result.Replay, Text: s.command(s.pkg, c)}},
	}
	return f
}

// denials returns a line for the last few things that a failed test was denied.
func denials(o occurrence) (lines []string) {
	const most = 3
	limits := limitsOf(o.run, o.Test)
	for _, l := range limits[max(len(limits)-most, 0):] {
		lines = append(lines, "not simulated: "+l.Request)
	}
	return lines
}

// logOf returns the log of the only top-level test of a trial, with what was printed before it.
func logOf(root *transcript.Test, top string) *transcript.Test {
	log := root.Find(top)
	if log == nil {
		log = &transcript.Test{Name: top}
	}
	before := slices.DeleteFunc(slices.Clone(root.Acts), func(a transcript.Act) bool { return a.Subtest != nil })
	log.Acts = append(before, log.Acts...)
	return log
}

// onlySubtest returns the failure of a subtest in a trial without its siblings, if it fails so, and does not simply lack what they
// set up. Otherwise it returns o.
func (s *search) onlySubtest(ctx context.Context, o occurrence, isConstant bool) (occurrence, error) {
	narrow := o.recipe
	narrow.Run = s.runPattern([]string{o.Test})
	isNarrower := narrow.Run != o.recipe.Run && strings.Count(s.Selection.Run, "/") <= strings.Count(o.Test, "/")
	if o.Test == o.recipe.top || !isNarrower {
		return o, nil
	}
	omitted := slices.DeleteFunc(slices.Clone(o.omitted), func(name string) bool { return !transcript.Contains(o.Test, name) })
	var alone *occurrence
	hasPassed, next, cost := isConstant, seedsFrom(o.recipe.seed), time.Duration(0)
	for tries := 0; tries < constantSeeds && cost < narrowingCost; tries++ {
		a, err := s.attempt(ctx, narrow.withSeed(next()), omitted)
		if err != nil {
			return o, err
		}
		if again, occurs := o.in(a); !occurs {
			hasPassed = hasPassed || a.run.Log.Find(o.Test) != nil && a.run.Failures == nil
		} else if alone == nil {
			alone = &again
		}
		if alone != nil && hasPassed {
			return *alone, nil
		}
		if cost += a.run.CPU; s.isReplay() && alone == nil || a.run.Facts.Unvaried { // the user wants to see this seed
			break
		}
	}
	return o, nil
}

// A shrunk trial varies as little as a failure allows.
type shrunk struct {
	sim.PlainTrial
	yielded []vary.Yielded
	proven  []vary.Kind  // without which it has passed
	why     *cause.Cause // nil before singleYields, and if the failure has not repeated

	isExplained bool // singleYields has run
}

// fewestVariations shrinks the trial of a failure.
func (s *search) fewestVariations(ctx context.Context, o occurrence) shrunk {
	least := shrunk{PlainTrial: o.recipe.trial(), yielded: o.run.Facts.Yielded}
	for _, kind := range o.run.Facts.Unused {
		least.Plan = least.Plan.Without(kind)
	}
	if o.recipe.shrunk != nil {
		least.proven = slices.Collect(maps.Keys(least.Plan.Vary))
	}
	if o.recipe.shrunk != nil || least.Plan.Vary == nil || o.isCostlyHang() {
		return least
	}
	// The shrinker sees only this failure, whatever else a trial has.
	resultOf := func(t sim.PlainTrial, run sim.PlainRun) trial.Result {
		r := trial.Result{Plan: t.Plan, Simulation: run.Facts, Took: run.CPU}
		if slices.ContainsFunc(run.Failures, o.is) {
			r.Failures = []trial.Failure{trial.NewFailure(finding.New(finding.Assertion, "it fails"), o.Text)}
		}
		return r
	}
	var cpu atomic.Int64 // so that a busy machine explains a failure as well as an idle one
	clock := func() time.Time { return time.Unix(0, cpu.Load()) }
	searcher := &seeds.Searcher{Parallel: 1, Runner: func(ctx context.Context, spec trial.Spec, _ func(trial.Phase)) trial.Result {
		t := sim.PlainTrial{Plan: spec.Plan, Without: least.Without}
		t.Plan.Schedule += uint64(spec.Try)
		run, err := s.rerun(ctx, o.attempt, t)
		if err != nil {
			return trial.Result{Plan: t.Plan, Aborted: true}
		}
		cpu.Add(int64(run.CPU))
		return resultOf(t, run)
	}}
	first := resultOf(least.PlainTrial, o.run)
	best := shrink.Variations(ctx, seeds.Stage{Searcher: searcher}, seeds.Outcome{Result: first, Judgment: judge.Trial(first, nil)}, shrinkingCost, clock, func(shrink.Result) {})
	least.Plan, least.yielded, least.proven = best.Plan, best.Yielded, best.Needs
	return least
}

// listOf names the first few of some tests.
func listOf(tests []string) string {
	text := strings.Join(tests[:min(len(tests), maxNames)], ", ")
	if n := len(tests) - maxNames; n > 0 {
		text += fmt.Sprintf(", and %d more", n)
	}
	return text
}
