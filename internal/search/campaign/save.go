package campaign

import (
	"context"
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/shrink"
)

// This file saves the plan of a failure.

// keep saves and shrinks the plan of a new failure, unless a saved plan already has the same failure.
func (c *Campaign) keep(ctx context.Context, f *Failure) {
	if c.test.Shrink == 0 {
		if slices.ContainsFunc(f.Plan.Steps, faultplan.Step.IsOnMessages) {
			f.note("the seed alone may target different messages: to get a plan that repeats the failure, search without %s=0", EnvShrink)
		}
		return
	}
	if p := c.duplicate(ctx, f); p != nil {
		f.note("no plan was saved, because %s has the same failure: to get a new one, delete that", p.Path)
		if !p.IsRare() {
			f.Replay = p
		}
		return
	}
	c.save(f, shrink.Result{Plan: f.Plan, Tries: shrink.UnmeasuredTries})
	if id := f.Trial.Failure.Identity; id.Code != nil && !id.HasCode() && id.Detail == "" {
		f.note("dist cannot find the statement that failed (is its source missing, or edited since this run began?), so %s", breadth(id))
	}
	c.shrink(ctx, f)
}

// duplicate returns a saved plan that reproduces a failure, or nil. A plan that used to fail reliably and now passes
// does not count: it is the regression test of an earlier bug with the same symptom.
func (c *Campaign) duplicate(ctx context.Context, f *Failure) *corpus.Entry {
	isAlike := func(p *corpus.Entry) bool {
		return p.Identity.Covers(f.Trial.Failure.Identity) && (p.Known == "" || p.Mark().MayFollow(f.Plan.Causes()))
	}
	if i := slices.IndexFunc(c.failures.added, isAlike); i >= 0 {
		return c.failures.added[i]
	}
	plans, _ := c.test.Corpus.List() // another search may have added plans; if listing fails, saving reports the error
	for _, p := range plans {
		if !isAlike(p) {
			continue
		}
		if p.IsRare() {
			return p
		}
		if end := c.runPlan(ctx, p, f.known).Tally.End; end != nil && end.Has(p.Identity) {
			return p
		}
		f.note("%s was saved for such a failure, but does not reproduce this one", p.Path)
	}
	return nil
}

// fileOf returns the contents of the plan file for a result of shrinking.
func (f *Failure) fileOf(best shrink.Result) faultplan.File {
	failure := f.Trial.Failure
	file := faultplan.File{Plan: best.Plan, Tries: best.Tries, Unshrunk: !best.Finished, Failure: failure.Summary(), Identity: failure.Identity}
	if best.Broad {
		file.Identity = failure.Broad()
	}
	if best.Runs > 0 {
		file.Repeats = fmt.Sprintf("%d of %d", best.Failures, best.Runs)
	}
	return file
}

// save writes a plan to the failure's file, replacing the previous plan.
func (c *Campaign) save(f *Failure, best shrink.Result) {
	file := f.fileOf(best)
	f.Plan, f.Needs, f.file = best.Plan, best.Needs, new(file)
	c.test.Observe(Changed{})
	if f.SaveErr = c.write(f, file); f.SaveErr == nil {
		file = f.Saved.File // may keep a number of tries that the user has set
	}
	f.Repeats = Repeats{Share: file.Repeats, Tries: file.Tries, Exact: best.Exact}
}

func (c *Campaign) write(f *Failure, file faultplan.File) error {
	if f.Saved != nil {
		backup, err := c.test.Corpus.Update(f.Saved, file)
		if backup != "" {
			f.note("the plan as it was before shrinking is in %s", backup)
		}
		return err
	}
	p, err := c.test.Corpus.Add(file)
	if err != nil {
		return err
	}
	f.Saved, f.Replay = p, p
	c.failures.added = append(c.failures.added, p)
	if warning := c.test.Corpus.Ignored(p); warning != "" {
		f.note("%s", warning)
	}
	return nil
}
