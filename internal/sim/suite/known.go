package suite

import (
	"context"
	"maps"
	"slices"

	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file recognizes the failures that the user has accepted, and accepts new ones.

// recognize finds the entry of its part that accepts the most of a failure.
func (f *Failure) recognize(entries []known.Entry) {
	for _, entry := range entries {
		degree := policy.KnownAlways
		if entry.Flaky {
			degree = policy.KnownAsFlake
		}
		if degree > f.Evidence.Known && entry.Names(f.Failure) && slices.ContainsFunc(f.Messages, entry.Lists) {
			f.Evidence.Known, f.Entry = degree, entry
		}
	}
}

// missing returns the known failures that the run could have had, and has not.
func (r *run) missing(p *Package) (entries []known.Entry) {
	isPartial := r.Selection != sim.Selection{}
	for _, name := range slices.Sorted(maps.Keys(p.known)) {
		isTest := name != "" && name == transcript.Top(name)
		if r.rules.IsReplay || isTest && !r.Selection.Selects(name) || !isTest && isPartial {
			continue
		}
		failures := p.partOf(name).Failures
		for _, entry := range p.known[name] {
			if !slices.ContainsFunc(failures, func(f *Failure) bool { return entry.Names(f.Failure) }) {
				entries = append(entries, entry)
			}
		}
	}
	return entries
}

// replayKnown runs the trial of each known failure that the seeds have not met, since a longer search may have found it. The error is
// the machine's trouble, or context.Canceled.
func (r *run) replayKnown(ctx context.Context, p *Package) error {
	for _, entry := range r.missing(p) {
		if entry.Seed == 0 || p.listed == nil {
			continue
		}
		c := recipe{Selection: sim.Selection{Run: entry.Run, Skip: entry.Skip}, omit: entry.Omit, seed: entry.Seed, shuffle: entry.Shuffle}
		c.with, c.without = entry.RareKinds(), entry.Without
		if p.config == nil && p.plannedIn(c) != nil { // its tests have that error as their limit
			continue
		}
		if tests := slices.DeleteFunc(slices.Compact(slices.Clone(p.listed)), func(name string) bool { return !c.Selects(name) }); len(tests) == 1 {
			c.top = tests[0]
		}
		s := r.newSearch(p, p.testOf(entry.Test))
		t, err := s.try(ctx, c)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(t.Failures, func(f trial.Failure) bool { return f.Test == entry.Test && entry.Names(f) }); i >= 0 {
			f := &Failure{Failure: t.Failures[i], Evidence: policy.Failure{Known: policy.KnownAlways}, Entry: entry, trial: t, seeds: 1}
			s.describe(f)
			part := p.partOf(entry.Test)
			part.Failures = append(slices.Clip(part.Failures), f)
		}
	}
	return nil
}

// accept makes those failures of a part known that would fail the command. One entry does for a failure in trials and on real Go.
func (p *Package) accept(part *Part) {
	var added []*Failure
	for _, f := range part.Failures {
		if f.Outcome != policy.Fails || p.lacksVerdict(f) {
			continue
		}
		f.Evidence.Known = policy.KnownAlways
		if i := slices.IndexFunc(added, func(old *Failure) bool { return f.IsReal != old.IsReal && old.Entry.Names(f.Failure) }); i >= 0 {
			added[i].Messages = append(added[i].Messages, f.Messages...)
			added[i].Entry = p.entryFor(added[i])
			f.Entry = added[i].Entry
			continue
		}
		f.Entry, f.IsAdded = p.entryFor(f), true
		added = append(added, f)
	}
}

// lacksVerdict reports whether a failure only says that a test which has to be simulated could not be, or has had a gap. An entry would
// keep that test green, although it tests nothing.
func (p *Package) lacksVerdict(f *Failure) bool {
	t := p.testOf(f.Test)
	return f.IsReal && t.MustSimulate && !t.IsSearch && (p.isSimulatedBySecond(t.Name) || f.How == trial.Check && f.Message == "")
}

// entryFor returns the entry that accepts a failure, and nothing worse.
func (p *Package) entryFor(f *Failure) known.Entry {
	id, c := f.Identity, f.trial.recipe
	entry := known.Entry{Package: p.Path, Test: f.Test, Signature: id.Signature, Code: id.Code, Detail: id.Detail, Flaky: f.Evidence.HasPassed}
	if !entry.Flaky && f.How == trial.Check && f.Message != "" {
		entry.Messages = known.Patterns(f.Messages)
	}
	if f.IsReal && entry.Signature == string(trial.Check) {
		entry.Detail = known.Silent
	}
	if !f.IsReal {
		entry.Seed, entry.Omit, entry.Shuffle, entry.With, entry.Without = c.seed, c.omit, c.shuffle, c.with, c.without
		entry.Run, entry.Skip = c.patterns()
	}
	return entry
}
