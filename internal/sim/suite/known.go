package suite

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/sys/epoch"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file recognizes the failures that the user has accepted, and accepts new ones.

// recognize finds the entry of its part that accepts the most of a failure.
func (f *Failure) recognize(entries []known.Entry) {
	for _, entry := range entries {
		degree := policy.KnownAlways
		if entry.Flaky || entry.IsForAnyFlake() {
			degree = policy.KnownAsFlake
		}
		isBetter := degree > f.Evidence.Known || degree == f.Evidence.Known && f.Entry.IsForAnyFlake()
		if isBetter && entry.Names(f.Failure) && slices.ContainsFunc(f.Messages, entry.Lists) {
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
		for _, entry := range p.known[name] {
			if p.lacks(entry) {
				entries = append(entries, entry)
			}
		}
	}
	return entries
}

// lacks reports whether the package has not had what an entry accepts.
func (p *Package) lacks(entry known.Entry) bool {
	switch t := p.testOf(entry.Test); {
	case t.Name == "" && entry.Test != "": // the test is gone
		return true
	case entry.IsForAnyFlake(), entry.Flaky && (entry.Seed == 0 || t.Name != "" && t.Seeds == 0): // without its seed, a pass says little
		return false
	case entry.Signature == known.NotSimulated:
		isOnlyReal := func(part *Part) bool { return transcript.Contains(entry.Test, part.Name) && part.Decision.Cause != "" }
		return p.real.realResult(entry.Test) != policy.Skipped && !slices.ContainsFunc(p.testOf(entry.Test).Parts, isOnlyReal)
	}
	return !slices.ContainsFunc(p.partOf(entry.Test).Failures, func(f *Failure) bool { return entry.Names(f.Failure) })
}

// needsSimulation reports whether DIST_STRICT=all fails a part of a test unless it is simulated. go test itself applies that setting to
// the tests that it simulates.
func (r *run) needsSimulation(p *Package, t *Test, part *Part) bool {
	if !r.IsStrict || r.rules.IsReplay || r.Delays != nil || t.Name == "" || t.MustSimulate || t.IsSearch || strings.HasPrefix(t.Name, "Example") {
		return false
	}
	isListed := func(entry known.Entry) bool { return entry.Signature == known.NotSimulated }
	return part.Added == nil && !slices.ContainsFunc(known.Covering(p.known, part.Name), isListed)
}

// replayKnown runs the trial of each known failure that the seeds have not met, since a longer search may have found it. The error is
// an infrastructure error, or context.Canceled.
func (r *run) replayKnown(ctx context.Context, p *Package) error {
	for _, entry := range r.missing(p) {
		if entry.Seed == 0 || p.listed == nil {
			continue
		}
		c := trialConfig{Selection: sim.Selection{Run: entry.Run, Skip: entry.Skip}, omit: entry.Omit, seed: entry.Seed, shuffle: entry.Shuffle}
		c.with, c.without, c.before = entry.RareKinds(), entry.Without, p.before
		if shrunk, err := vary.ParseShrunk(entry.Shrunk); err == nil {
			c.shrunk, c.isAimed = &shrunk, true
		}
		c.date, _ = epoch.Parse(entry.Date)           // or else the usual one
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
func (r *run) accept(p *Package, part *Part) {
	if part.Decision.LacksSimulation && p.Unsupported == "" { // which would list each test, and so switch the check off
		part.Added = &known.Entry{Package: p.Path, Test: part.Name, Signature: known.NotSimulated, Detail: part.Decision.Cause}
	}
	var added []*Failure
	for _, f := range part.Failures {
		if f.Outcome != policy.Fails || p.lacksVerdict(f) {
			continue
		}
		f.Evidence.Known = policy.KnownAlways
		covers := func(old *Failure) bool {
			return f.IsReal != old.IsReal && old.Entry.Names(f.Failure) && (f.Evidence.HasPassed || !old.Entry.Flaky)
		}
		if i := slices.IndexFunc(added, covers); i >= 0 {
			added[i].Messages = append(added[i].Messages, f.Messages...)
			added[i].Entry = r.entryFor(p, added[i])
			f.Entry = added[i].Entry
			continue
		}
		f.Entry, f.IsAdded = r.entryFor(p, f), true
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
func (r *run) entryFor(p *Package, f *Failure) known.Entry {
	id, c := f.Identity, f.trial.trialConfig
	entry := known.Entry{Package: p.Path, Test: f.Test, Signature: id.Signature, Code: id.Code, Detail: id.Detail, Flaky: f.Evidence.HasPassed}
	if !entry.Flaky && f.How == trial.Check && (f.Message != "" || f.Log != nil) {
		entry.Messages = known.Patterns(f.Messages)
	}
	if f.IsReal && entry.Signature == string(trial.Check) {
		entry.Detail = known.Silent
	}
	if !f.IsReal {
		entry.Seed, entry.Omit, entry.Shuffle, entry.With, entry.Without = c.seed, c.omit, c.shuffle, c.with, c.without
		entry.Run, entry.Skip = c.patterns()
		entry.Date = epoch.Format(r.dateOf(p, c))
	}
	if c.isAimed {
		entry.Shrunk = c.shrunk.String()
	}
	return entry
}
