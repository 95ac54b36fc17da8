package explore

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/text/plural"
)

// This file saves and shrinks the plan of a failure.

// keep saves and shrinks the plan of a new failure, unless a saved plan already has the same failure.
func (e *exploration) keep(ctx context.Context, t testing.TB, f *discovery) {
	t.Helper()
	if e.settings.shrink == 0 {
		if slices.ContainsFunc(f.plan.Steps, faultplan.Step.IsOnMessages) {
			f.note("the seed alone may aim at other messages: to get a plan that repeats the failure, search without %s=0", envShrink)
		}
		return
	}
	if twin := e.twin(ctx, t, f); twin != nil {
		f.note("no plan was saved, because %s has the same failure: to get a new one, delete that", twin.Path)
		if !twin.IsRare() {
			f.command = e.command(twin.Name())
		}
		return
	}
	e.save(f, shrink.Result{Plan: f.plan, Tries: shrink.UnmeasuredTries})
	if id := f.failure.Failure.Identity; id.Code != nil && !id.HasCode() && id.Detail == "" {
		f.note("the failure's statement is not known (is its source missing, or edited since this run began?), so %s", breadth(id))
	}
	e.improve(ctx, t, f)
}

// twin returns a saved plan that reproduces f's failure, or nil. A plan that used to fail reliably and now passes
// does not count: it is the regression test of an earlier bug with the same symptom.
func (e *exploration) twin(ctx context.Context, t testing.TB, f *discovery) *corpus.Entry {
	isAlike := func(p *corpus.Entry) bool {
		return p.Identity.Covers(f.failure.Failure.Identity) && (p.Known == "" || p.Mark().MayFollow(f.plan.Causes()))
	}
	if i := slices.IndexFunc(e.added, isAlike); i >= 0 {
		return e.added[i]
	}
	plans, _ := e.corpus.List() // another search may have added plans; if listing fails, saving reports the error
	for _, p := range plans {
		if !isAlike(p) {
			continue
		}
		if p.IsRare() {
			return p
		}
		r := e.replay(ctx, t, p)
		if r.End != nil && r.End.Has(p.Identity) {
			return p
		}
		f.note("%s was saved for such a failure, but does not reproduce this one", p.Path)
	}
	return nil
}

// resume continues to shrink a saved plan that has reproduced its failure. A search does this only if the file has
// not been edited; any run does it if DIST_EXPLORE_SHRINK is positive.
func (e *exploration) resume(ctx context.Context, t testing.TB, f *discovery) {
	t.Helper()
	p, s := f.saved, e.settings
	if p.Identity.Detail == "" {
		f.failure.Failure.Identity = f.failure.Failure.Broad()
	}
	f.unshrunk = p.Unshrunk || p.Repeats == "" // in version 2 files, a missing Repeats is the only sign
	var shouldShrink bool
	switch {
	case s.shrink > 0:
		shouldShrink = f.unshrunk || !shrink.IsMinimal(p.Plan)
	case s.shrink < 0 && s.search > 0:
		shouldShrink = p.Unshrunk && !p.Edited()
	}
	if shouldShrink {
		e.improve(ctx, t, f)
	}
}

// improve shrinks a failure's plan, or only measures how often it repeats if there is no time budget for shrinking.
// It saves every improvement, so that shrinking can resume even if the run is killed.
func (e *exploration) improve(ctx context.Context, t testing.TB, f *discovery) {
	t.Helper()
	ctx, stop := untilInterrupt(ctx)
	defer stop()
	searcher := e.searcher
	if !f.failure.IsSimulated() {
		searcher = e.realSearcher()
	}
	failure := f.failure
	say := e.live(t)
	began := time.Now()
	before := searcher.Started()
	progress := func(best shrink.Result) {
		if best.Plan.Key() != f.plan.Key() {
			e.save(f, best)
		}
		say("shrinking: elapsed: %v, %s, best: %s, failed %d of %s", time.Since(began).Round(time.Second),
			plural.Of(searcher.Started()-before, "trial"), plural.Of(len(best.Plan.Steps), "step"), best.Failures+1, plural.Of(best.Runs+1, "time"))
	}

	var best shrink.Result
	if budget := e.settings.shrinkBudget(failure.Result); budget == 0 {
		best = shrink.Measure(ctx, searcher, failure, progress)
	} else {
		say("%s: %s", f.headline, oneLine(failure.Failure))
		if f.saved != nil {
			say("saved %s; shrinking %s for at most %v, or until Ctrl-C", f.saved.Path, plural.Of(len(failure.Plan.Steps), "step"), budget)
		}
		best = shrink.Run(ctx, searcher, failure, budget, progress)
		defer e.confirm(ctx, t, f)
	}

	f.shrunkFrom = len(failure.Plan.Steps)
	f.other = best.Other
	f.unshrunk = !best.Finished
	if best.Recorded != nil {
		f.failure = *best.Recorded
		if id := failure.Failure.Identity; f.failure.Failure.Reports(id) { // keep the identity, even if the shrunk run lists another anomaly first
			f.failure.Failure.Identity = id
		}
		if failure.Artifacts != f.first {
			failure.Discard()
		}
	}
	if best.Broad {
		f.note("the failure differs between runs (%s), so %s", failure.Failure.Detail, breadth(failure.Failure.Identity))
	}
	// A run that measured nothing must not overwrite an earlier measurement.
	if best.Runs == 0 && best.Plan.Key() == f.plan.Key() {
		f.repeats = cmp.Or(f.repeats, "there was no time to measure how often this plan fails: raise "+envShrink)
		return
	}
	e.save(f, best)
}

// fileOf returns the contents of the plan file for a result of shrinking.
func (f *discovery) fileOf(best shrink.Result) faultplan.File {
	failure := f.failure.Failure
	file := faultplan.File{Plan: best.Plan, Tries: best.Tries, Unshrunk: !best.Finished, Failure: oneLine(failure), Identity: failure.Identity}
	if best.Broad {
		file.Identity = failure.Broad()
	}
	if best.Runs > 0 {
		file.Repeats = fmt.Sprintf("%d of %d", best.Failures, best.Runs)
	}
	return file
}

// save writes a discovery's plan to its file, replacing the previous plan.
func (e *exploration) save(f *discovery, best shrink.Result) {
	file := f.fileOf(best)
	f.plan = best.Plan
	f.best = new(file)
	f.needs = best.Needs
	f.repeats = ""
	f.notSaved = ""
	e.shard.write()
	if err := e.write(f, file); err != nil {
		f.notSaved = fmt.Sprintf("cannot save the plan: %v; the file would contain:\n%s", err, bytes.TrimSpace(file.Format()))
	} else {
		file = f.saved.File // may keep a number of tries that the user has set
	}
	if best.Exact {
		f.repeats = fmt.Sprintf("repeats exactly until the code changes, and with %s schedules", cmp.Or(file.Repeats, "an unknown share of all"))
	} else if file.Repeats != "" {
		f.repeats = fmt.Sprintf("repeats %s times; a replay tries up to %s", file.Repeats, plural.Of(file.Tries, "time"))
	}
}

func (e *exploration) write(f *discovery, file faultplan.File) error {
	if f.saved != nil {
		backup, err := e.corpus.Update(f.saved, file)
		if backup != "" {
			f.note("the plan as it was before shrinking is in %s", backup)
		}
		return err
	}
	p, err := e.corpus.Add(file)
	if err != nil {
		return err
	}
	f.saved = p
	f.command = e.command(p.Name())
	e.added = append(e.added, p)
	if warning := e.corpus.Ignored(p); warning != "" {
		f.note("%s", warning)
	}
	return nil
}
