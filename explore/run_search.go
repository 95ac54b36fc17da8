package explore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/plural"
)

// This file runs new trials.

// search is the subtest that runs new trials.
func (e *exploration) search(t testing.TB) {
	t.Helper()
	ctx, cancel := beforeTimeout(e.test)
	defer cancel()
	ctx, r, say, stop := e.beginSearch(ctx, t)
	defer stop()
	e.shard.begin(e.settings.firstSeed(), r)
	defer func() {
		e.shard.cutShort = ctx.Err() != nil || r.Hurried
		e.owed = e.owed.With(r.Due()...).With(e.doubtedMarks()...)
	}()

	defer e.debug(ctx, t, r) // once its plan is saved

	strategy := search.NewRandom(e.settings.firstSeed())
	var marked finding.Set
	for _, m := range e.marks {
		marked = append(marked, m.Mark())
	}
	for {
		e.searcher.Known = slices.Concat(marked, e.reported)
		stop := e.watch(r, say)
		e.searcher.Run(ctx, strategy, r)
		stop()
		verdict, reason := r.Verdict()
		summary := e.summarize(ctx, r)
		switch {
		case verdict == judge.Failed:
		case verdict != judge.Unusable && e.failures > 0: // the test has already failed, so the verdict on the remaining trials does not matter
			say("%s%s", summary, r.Details())
			return
		default:
			if e.settings.search == 0 {
				summary += stepLines(r.Earliest.Plan.Nodes, r.Earliest.Plan.Steps, r.Earliest.Steps) + reportLine("report", r.Earliest.Artifacts)
			} else if verdict == judge.Skipped {
				e.owed = e.owed.With(shard.Skipped(reason))
			}
			conclude(t, r, verdict, reason, say, summary)
			if verdict != judge.Passed {
				e.blameInconclusive(ctx, t, r)
			}
			return
		}

		last := e.failures+1 >= e.settings.failures
		if last { // print the summary now, because shrinking takes a while
			say("%s%s", summary, r.Details())
		}
		f := &discovery{
			headline: fmt.Sprintf("found a failure in %s and %v", plural.Of(r.Trials(), "trial"), r.Elapsed.Round(100*time.Millisecond)),
			failure:  *r.End, plan: r.End.Plan, first: cmp.Or(r.First, r.End).Artifacts,
			command: fmt.Sprintf("DIST_SEED=%d %s", r.End.Plan.Seed, e.command("search")), // with this seed, the failing trial runs first
		}
		e.shard.add(f)
		if calm, _ := e.suspectModel(ctx, t, f); f.suspect {
			f.failure, f.plan = calm, calm.Plan // which is only in its artifacts
		} else {
			calm.Discard()
			e.keep(ctx, t, f)
		}
		e.report(ctx, t, *f)
		e.passOver(f, *r.End)
		if last {
			return
		}
	}
}

// beginSearch returns the context and the empty tally of a series of new trials, and the function for its output. Call stop at its end.
func (e *exploration) beginSearch(ctx context.Context, t testing.TB) (_ context.Context, _ *search.Tally, say func(string, ...any), stop func()) {
	s := e.settings
	goal := search.Goal{For: s.search, MayMiss: s.search == 0}
	if hasMinimum := e.isOrdinary || (e.isSimulated() && s.search == 0); hasMinimum && s.seed == 0 {
		goal.Least = search.PlainTrials
	}
	if s.search == 0 {
		return ctx, search.NewTally(goal), logf(t), func() {}
	}
	ctx, stop = untilInterrupt(ctx)
	say = e.live(t)
	say("searching for %v with DIST_SEED=%d, up to %s at once", s.search, s.firstSeed(), plural.Of(s.parallel, "trial"))
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < s.search {
		say("-timeout leaves only %v: add -timeout=0 to search longer", max(time.Until(deadline), 0).Round(time.Second))
	}
	return ctx, search.NewTally(goal), say, stop
}

// passOver counts a reported failure, and makes the rest of the search treat it as known. first is the trial in
// which the failure occurred, before shrinking.
func (e *exploration) passOver(f *discovery, first search.Outcome) {
	if !slices.Concat(e.searcher.Known, e.reported).Given(first.Plan.Causes()).Has(first.Failure.Identity) {
		e.failures++
	}
	e.reported = append(e.reported, first.Failure.Identity, f.file().Identity)
	for _, also := range slices.Concat(first.Failure.Also, f.failure.Failure.Also) { // one bug often shows as several anomalies
		e.reported = append(e.reported, also.Identity)
	}
}

// watch prints the progress of a search, and keeps its result file up to date, until stop is called.
func (e *exploration) watch(r *search.Tally, say func(string, ...any)) (stop func()) {
	if e.settings.search == 0 {
		return func() {}
	}
	began := time.Now().Add(-r.Elapsed)
	running, dismiss := keepLastWords(e.command("search"))
	e.searcher.Running = func(seeds []uint64) {
		running(seeds)
		e.shard.writeSoon()
	}
	e.searcher.Progress = func(stalled []trial.Phase) {
		e.shard.write()
		elapsed := time.Since(began)
		say("elapsed: %v, %s, %.3g trials/sec%s", elapsed.Round(time.Second), e.counts(r), float64(r.Trials())/elapsed.Seconds(), activities(stalled))
	}
	return func() {
		e.searcher.Running = nil // a failure has a saved plan from now on, so seeds need no tracking
		dismiss()
	}
}

func (e *exploration) counts(r *search.Tally) string {
	if !e.isOrdinary {
		return r.Counts()
	}
	counts := plural.Of(r.Trials(), "trial") // its own log has its operations
	if n := r.With(judge.Skipped); n > 0 {
		counts += fmt.Sprintf(" (%d skipped)", n)
	}
	return counts
}

// summarize returns the first line of a search's summary.
func (e *exploration) summarize(ctx context.Context, r *search.Tally) string {
	summary := fmt.Sprintf("%s in %v with DIST_SEED=%d", e.counts(r), r.Elapsed.Round(100*time.Millisecond), e.settings.firstSeed())
	if e.isSimulated() {
		summary += ", simulated"
	}
	switch cause := context.Cause(ctx); {
	case r.End != nil:
	case cause == search.ErrInterrupted:
		summary += ", stopped by Ctrl-C"
	case cause == errNoTime, r.Hurried:
		summary += ", stopped just before -timeout"
	case e.settings.search == 0:
		summary += "; " + envExplore + "=1m searches for a minute"
	}
	if e.searcher.Starved() && e.searcher.Parallel < e.settings.parallel {
		summary += fmt.Sprintf("; reduced to %s at once because of timeouts", plural.Of(e.searcher.Parallel, "trial"))
	}
	return summary
}
