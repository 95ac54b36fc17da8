package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file finds out what a failure needs, and words that. It never changes an outcome, so an error only leaves a report less
// precise. Each error is an infrastructure error, or context.Canceled.

// maxExplained is how many failures of a search are explained. Each costs some seconds, and a table can have thousands.
const maxExplained = 20

// explainNew explains the failures that have just become certain. That need not wait for real Go, nor for the end of -for.
func (s *search) explainNew(ctx context.Context) error {
	for i := 0; i < len(s.failures); i++ { // explaining one may add others
		f := s.failures[i]
		if f.isCertain || !f.Evidence.FailsAnyway() {
			continue
		}
		if f.How.IsHang() {
			s.pkg.hanging.Store(transcript.Top(f.Test), true)
		}
		if f.isCertain = true; !s.rules.IsReplay || f.How.IsHang() { // the result may take long
			s.announce(f)
		}
		if s.Accept || slices.ContainsFunc(s.failures[:i], func(earlier *Failure) bool { return earlier.isExplained && f.follows(earlier) }) {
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
	concluded := len(s.failures)
	for _, f := range s.failures {
		if f.isShown() && !f.isExplained && !s.Accept {
			if err := s.explain(ctx, f); err != nil {
				return err
			}
		}
	}
	if err := s.addLate(ctx, concluded); err != nil {
		return err
	}
	if err := s.compareWithReal(ctx); err != nil {
		return err
	}
	if s.Debug {
		return s.debug(ctx)
	}
	return nil
}

// addLate gives their parts the failures that have come after the first so many, with which the search was concluded.
func (s *search) addLate(ctx context.Context, concluded int) error {
	if len(s.failures) == concluded {
		return nil
	}
	err := s.explainNew(ctx)
	for _, f := range s.failures[concluded:] {
		if !f.isExplained {
			s.describe(f)
		}
		part := s.pkg.partOf(f.Test)
		part.Failures = append(slices.Clip(part.Failures), f)
	}
	return err
}

// meet adds the new failures of a trial that has run only to explain another. Only a flake is evidence there, since the trial may lack
// tests that a part needs. isSound says whether the same tests have passed a part in another trial.
func (s *search) meet(t *attempt, isSound func(part string) bool) {
	if s.rules.IsReplay || t.Unsupported != nil {
		return
	}
	others := &attempt{trialConfig: t.trialConfig, Result: t.Result, isAdHoc: t.isAdHoc}
	others.Failures = slices.DeleteFunc(slices.Clone(t.Failures), func(occurred trial.Failure) bool {
		isMet := func(f Failure) bool { return f.Is(occurred) }
		return !isSound(occurred.Test) || slices.ContainsFunc(s.failuresAlone(occurred.Test), isMet) ||
			slices.ContainsFunc(s.failures, func(f *Failure) bool { return isMet(*f) })
	})
	met := len(s.failures)
	s.addFailures(others, s.pkg.known)
	for _, f := range s.failures[met:] {
		s.weigh(f)
		f.trial, f.first, f.seeds = t, t, s.seeds
	}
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
	s.Progress(fmt.Sprintf("%s of %s fails with %s: %s", cmp.Or(f.Test, "TestMain"), s.pkg.Path, s.seedWord(f.trial.trialConfig), problem))
}

// describe words a failure as its trial has had it, without its causes.
func (s *search) describe(f *Failure) {
	f.Report = result.Text{
		Headline: s.headline(f),
		Problem:  f.Text,
		Next:     []result.Item{{Label: result.Replay, Text: s.replay(s.pkg, f.trial.trialConfig)}},
	}
}

func (s *search) headline(f *Failure) string {
	return fmt.Sprintf("the test fails with %s, after %s", s.seedWord(f.trial.trialConfig), plural.Of(f.seeds, "seed"))
}

// explain gives a failure its report, with the fewest tests and variations that it needs.
func (s *search) explain(ctx context.Context, f *Failure) error {
	f.isExplained = true
	s.describe(f)
	if len(s.explained) == maxExplained || slices.Contains(s.explained, f.Origin()) {
		return nil
	}
	s.explained, f.isShrunk = append(s.explained, f.Origin()), true
	if f.Detail == finding.Bypass { // it has its line and its remedy, whatever the schedule
		return nil
	}
	limited, cancel := ctx, func() {}
	if s.ShrinkTime != nil {
		limited, cancel = context.WithTimeout(ctx, *s.ShrinkTime)
	}
	defer cancel()
	company, err := s.narrow(limited, f)
	s.describe(f)
	if f.Report.Causes = company; err != nil {
		return err
	}
	f.Report.Causes = append(f.Report.Causes, s.dateCause(limited, f)...)
	shrunk, why := s.shrink(limited, f)
	if err = ctx.Err(); !errors.Is(err, context.Canceled) {
		err = s.show(ctx, f, shrunk)
	}
	if why != nil {
		f.Report.Causes, f.Delay = append(f.Report.Causes, why.Lines(f.Report)...), why.NeededDelay()
		f.delayed = why.Delayed()
	}
	return err
}

// dateCause returns a line if a failure has occurred on one of the other dates, and its seed does not fail on the usual one.
func (s *search) dateCause(ctx context.Context, f *Failure) []string {
	c := f.trial.trialConfig
	if c.date.IsZero() || f.trial.isAdHoc { // whose seed may not have the failure on any date
		return nil
	}
	c.date = time.Time{}
	if usual, err := s.try(ctx, c); err == nil && usual.Unsupported == nil && !f.occursIn(usual) {
		return []string{"it may need the date " + f.trial.Simulation.Date + ", since its seed does not fail on " + usual.Simulation.Date}
	}
	return nil
}

// shrink adds to the report of a failure the variations that it needs. It returns how its trial can be shrunk, and its cause. Both may
// be nil.
func (s *search) shrink(ctx context.Context, f *Failure) (*vary.Shrunk, *cause.Cause) {
	t, report, isSound, spec := f.trial, &f.Report, s.soundIn(f), s.specOf(f.trial.trialConfig)
	if t.isAdHoc {
		spec = *t.Repeat
	}
	spec.HangsAt = f.quickHang()
	least, why := sim.Shrinker{
		Failure: f.Failure,
		Rerun: func(ctx context.Context, spec trial.Spec) (trial.Result, error) {
			run, err := s.execute(ctx, t.trialConfig, spec)
			if err == nil {
				s.meet(&attempt{trialConfig: t.trialConfig, Result: run, isAdHoc: true}, isSound)
			}
			return run, err
		},
		Explain: func(ctx context.Context, spec trial.Spec) *cause.Cause {
			defer s.takeSlot()()
			return s.simulatorOf(s.pkg, t.trialConfig).Explain(ctx, spec, f.findIn, s.Verbose)
		},
	}.Shrink(ctx, spec, t.Result)
	needsVariation := len(least.Proven) > 0 // the other seeds may have been skipped, and so have not passed
	switch {
	case f.Evidence.IsSteady() && f.Evidence.Source == policy.Trial && !s.rules.IsReplay && !needsVariation:
		report.Causes = append(report.Causes, "it fails with every seed")
	case least.Plan.Vary != nil, why == nil || why.Streams == nil && why.Moment == "":
		report.Causes = append(report.Causes, output.Needs(least.Plan.Vary, least.Proven)...)
	}
	report.Causes = append(report.Causes, output.Yields(least.Plan.Vary, least.Yielded)...)
	if least.Plan.Vary == nil && !f.Evidence.HasPassed { // otherwise some seeds have passed despite them
		report.Causes = append(report.Causes, denials(f)...)
	}
	if why == nil || t.isCalm() {
		return nil, why
	}
	return vary.NewShrunk(least.Plan.Schedule, least.Plan.Vary, why.Yields), why
}

// soundIn returns the function for meet, for trials of the tests that show a failure. If those are fewer than the search's, only the
// failure's own part has had to pass with them.
func (s *search) soundIn(f *Failure) func(part string) bool {
	isNarrowed := f.trial.Run != s.base.Run
	return func(part string) bool { return s.hasPassed(part) && (!isNarrowed || part == f.Test) }
}

// findIn returns the failure as the result of a trial that explains it has it.
func (f *Failure) findIn(r trial.Result) (_ trial.Failure, ok bool) {
	for _, again := range r.Failures {
		if f.How.IsHang() && again.How.IsHang() { // a shorter wait cannot tell them apart
			again.How = f.How
		}
		if again.Is(f.Failure) || again.Test == "" && again.Origin() == f.Origin() {
			return again, true
		}
	}
	return trial.Failure{}, false
}

// show runs the trial of a failure as its replay would, shrunk if that fails too. That run gives the failure its log, its replay
// command and its artifacts, and tells whether it repeats. shrunk may be nil.
func (s *search) show(ctx context.Context, f *Failure, shrunk *vary.Shrunk) error {
	trialConfigs := []trialConfig{f.trial.trialConfig}
	if shrunk != nil {
		trialConfigs = slices.Insert(trialConfigs, 0, f.trial.trialConfig)
		trialConfigs[0].shrunk = shrunk
	} else if s.pkg.plannedIn(f.trial.trialConfig) == nil && !f.Evidence.FailsAnyway() { // its other seeds have shown that it repeats
		return nil
	}
	diverged := "a second run did not have the failure"
	for _, c := range trialConfigs {
		spec := c.spec()
		spec.Discard, spec.HangsAt = false, f.quickHang()
		t, err := s.trySpec(ctx, c, spec)
		if err != nil || t.Unsupported != nil && t.Unsupported.IsCutOff {
			return err
		}
		if _, hangs := f.findIn(t.Result); hangs && spec.HangsAt > 0 { // it keeps the text of the run that has proved it
			f.trial, diverged = t, t.Simulation.Diverged
			break
		} else if f.occursIn(t) {
			f.moveTo(t)
			s.meet(t, s.soundIn(f))
			diverged = t.Simulation.Diverged
			break
		}
		os.RemoveAll(t.Artifacts)
	}
	f.Report.Headline, f.Report.Problem = s.headline(f), f.Text
	f.Report.Next = []result.Item{{Label: result.Replay, Text: s.replay(s.pkg, f.trial.trialConfig)}, output.ReportItem(s.Distkit, result.Report, f.trial.Artifacts)}
	if diverged != "" {
		f.Report.Notes = append(f.Report.Notes, "the simulation may not repeat exactly: "+diverged)
	}
	return nil
}

// denials returns a line for the last few things that a failed part was denied.
func denials(f *Failure) (lines []string) {
	const most = 8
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
	if t == nil || t.Unsupported != nil {
		return nil
	}
	again := t.Result
	again.Repeat = new(t.spec())
	if err := s.simulator(s.pkg, t.trialConfig).Debug(ctx, again, s.Progress); err != nil {
		return fmt.Errorf("debug the trial: %w", err)
	}
	return nil
}
