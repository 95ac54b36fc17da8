package suite

import (
	"context"
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
)

// This file finds out what a failure needs, and words that. It never changes an outcome, so an error only leaves a report less
// precise. Each error is the machine's trouble, or context.Canceled.

// maxExplained is how many failures of a search are explained. Each costs some seconds, and a table can have thousands.
const maxExplained = 20

// explainNew explains the failures that have just become certain. That need not wait for real Go, nor for the end of -for.
func (s *search) explainNew(ctx context.Context) error {
	for _, f := range s.failures {
		if f.isCertain || !f.Evidence.FailsAnyway() {
			continue
		}
		if f.isCertain = true; !s.rules.IsReplay || f.How.IsHang() { // the result may take long
			s.announce(f)
		}
		if s.Accept {
			continue
		}
		s.hasFailure.Store(true)
		if err := s.explain(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

// explainRest explains the failures that have turned out to fail the command. Under -debug, it then opens a trial in Delve.
func (s *search) explainRest(ctx context.Context) error {
	for _, f := range s.failures {
		if f.isShown() && !f.isExplained && !s.Accept {
			if err := s.explain(ctx, f); err != nil {
				return err
			}
		}
	}
	if s.Debug {
		return s.debug(ctx)
	}
	return nil
}

// announce shows a failure at once, if it is the first of its part.
func (s *search) announce(f *Failure) {
	own := s.tally(f.Test)
	if own.isAnnounced && !f.How.IsHang() {
		return
	}
	own.isAnnounced = true
	problem := f.Text
	if !f.How.IsHang() {
		problem = excerpt.FirstLine(problem)
	}
	s.Progress(fmt.Sprintf("%s of %s fails with -seed=%d: %s", f.Test, s.pkg.Path, f.trial.seed, problem))
}

// describe words a failure as its trial has had it, without its causes.
func (s *search) describe(f *Failure) {
	f.Report = result.Text{
		Headline: fmt.Sprintf("the test fails with -seed=%d, after %s", f.trial.seed, plural.Of(f.seeds, "seed")),
		Problem:  f.Text,
		Next:     []result.Item{{Label: result.Replay, Text: s.command(s.pkg, f.trial.recipe)}},
	}
}

// explain gives a failure its report, with the fewest tests and variations that it needs.
func (s *search) explain(ctx context.Context, f *Failure) error {
	f.isExplained = true
	s.describe(f)
	if len(s.explained) == maxExplained || slices.Contains(s.explained, f.Origin()) {
		return nil
	}
	s.explained = append(s.explained, f.Origin())
	company, err := s.narrow(ctx, f)
	s.describe(f)
	if f.Report.Causes = company; err != nil {
		return err
	}
	if f.Evidence.IsFlake() || f.Evidence.Source == policy.Proof {
		if again, err := s.tryAnew(ctx, f.trial.recipe); err != nil {
			return err
		} else if again.Facts.Fingerprint != f.trial.Facts.Fingerprint {
			f.Report.Notes = append(f.Report.Notes, "the simulation may not repeat exactly: a second run had another fingerprint")
		}
	}
	return s.shrink(ctx, f)
}

// shrink adds to the report of a failure what it needs, and its table. The log and the replay become those of the shrunk trial.
func (s *search) shrink(ctx context.Context, f *Failure) error {
	t, report := f.trial, &f.Report
	least, why := sim.Shrinker{
		Failure: f.Failure,
		Rerun: func(ctx context.Context, plan sim.PlainTrial) (sim.PlainRun, error) {
			return s.execute(ctx, t.recipe, plan)
		},
		Explain: func(ctx context.Context, plan sim.PlainTrial) *cause.Cause {
			return s.simulatorOf(s.pkg, t.recipe, "").ExplainPlain(ctx, plan, f.Failure, s.Verbose)
		},
	}.Shrink(ctx, s.planOf(t.recipe), t.PlainRun)
	switch {
	case f.Evidence.IsSteady() && f.Evidence.Source == policy.Trial && !s.rules.IsReplay:
		report.Causes = append(report.Causes, "it fails with every seed")
	case least.Plan.Vary != nil, why == nil || why.Dice == nil:
		report.Causes = append(report.Causes, output.Needs(least.Plan.Vary, least.Proven)...)
	}
	report.Causes = append(report.Causes, output.Yields(least.Plan.Vary, least.Yielded)...)
	if least.Plan.Vary == nil && !f.Evidence.HasPassed { // otherwise some seeds have passed despite them
		report.Causes = append(report.Causes, denials(f)...)
	}
	if why == nil {
		return ctx.Err()
	}
	var err error
	if c := t.recipe; !t.isCalm() {
		if c.shrunk = vary.NewShrunk(least.Plan.Schedule, least.Plan.Vary, why.Yields); c.shrunk != nil {
			if t, err = s.tryAnew(ctx, c); f.occursIn(t) {
				f.moveTo(t)
				report.Problem, report.Next[0].Text = f.Text, s.command(s.pkg, t.recipe)
			}
		}
	}
	report.Causes, f.Delay = append(report.Causes, why.Lines(*report)...), why.Delay
	return err
}

// denials returns a line for the last few things that a failed part was denied.
func denials(f *Failure) (lines []string) {
	const most = 3
	all := f.trial.deniedTo(f.Test)
	for _, l := range all[max(len(all)-most, 0):] {
		lines = append(lines, "not simulated: "+l.Request)
	}
	return lines
}

// debug opens a trial in Delve: the first that has failed, or else one that has passed.
func (s *search) debug(ctx context.Context) error {
	t := s.shown
	if s.failures != nil {
		t = s.failures[0].trial
	}
	if t == nil || t.Stop != nil {
		return nil
	}
	if err := s.simulator(s.pkg, t.recipe, "").DebugPlain(ctx, t.plan(), t.Facts.Fingerprint, s.Progress); err != nil {
		return fmt.Errorf("-debug: %w", err)
	}
	return nil
}
