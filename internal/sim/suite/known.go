package suite

import (
	"context"
	"slices"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file recognizes the failures that the user has accepted.

// knownOf returns the known failures of a package.
func (r *run) knownOf(path string) []known.Failure {
	return slices.DeleteFunc(slices.Clone(r.Known), func(entry known.Failure) bool { return entry.Package != path })
}

// entryFor returns the entry that accepts a failure of a test. identity is called only if the test has any, since it reads the source.
func (p *Package) entryFor(test string, identity func() finding.Identity) (_ known.Failure, ok bool) {
	i := slices.IndexFunc(p.known, func(entry known.Failure) bool { return entry.Test == test && entry.Covers(identity()) })
	if i < 0 {
		return known.Failure{}, false
	}
	return p.known[i], true
}

// noteKnown reports whether a failure is known, and records it the first time.
func (s *search) noteKnown(o occurrence) bool {
	entry, ok := s.pkg.entryFor(o.Test, o.Identity)
	r := s.record(o.Test)
	if ok && !slices.ContainsFunc(r.cases, func(c *failureCase) bool { return c.IsKnown && isSameEntry(c.finding.Entry, entry) }) {
		c := &failureCase{first: o, Failure: policy.Failure{Kind: kindOf(o.PlainFailure), IsKnown: true}, finding: s.findingOf(o, s.seeds)}
		c.finding.Entry = entry
		r.cases = append(r.cases, c)
	}
	return ok
}

func isSameEntry(a, b known.Failure) bool {
	return a.Test == b.Test && a.Signature == b.Signature && slices.Equal(a.Code, b.Code)
}

// hasOccurred reports whether a package has had a known failure.
func (p *Package) hasOccurred(entry known.Failure) bool {
	return slices.ContainsFunc(p.testOf(entry.Test).Units, func(u *Unit) bool {
		return slices.ContainsFunc(u.Findings, func(f *Finding) bool { return f.IsKnown && isSameEntry(f.Entry, entry) })
	})
}

// isSelected reports whether the run could have had a known failure.
func (r *run) isSelected(entry known.Failure) bool {
	isPartial := r.Selection != sim.Selection{}
	if entry.Test == "" || entry.Test != transcript.Top(entry.Test) {
		return !isPartial
	}
	return r.Selection.Selects(entry.Test)
}

// replayKnown runs the trial of each known failure that the seeds have not met, since a longer search may have found it. It lists
// those that are absent there too. The error is the machine's trouble.
func (r *run) replayKnown(ctx context.Context, p *Package) error {
	for _, entry := range p.known {
		if entry.Seed == 0 || p.hasOccurred(entry) || !r.isSelected(entry) || r.isReplay() {
			continue
		}
		t := p.testOf(entry.Test)
		s := &search{run: r, pkg: p, test: t, seeds: 1}
		c := recipe{Selection: sim.Selection{Run: entry.Run, Skip: entry.Skip}, seed: entry.Seed, with: entry.With, without: entry.Without, shuffle: entry.Shuffle}
		if tests := slices.DeleteFunc(slices.Clone(p.built.Tests), func(name string) bool { return !c.Selects(name) }); len(tests) == 1 {
			c.top = tests[0]
		}
		a, err := s.attempt(ctx, c, nil)
		if err != nil {
			return unlessCanceled(err)
		}
		i := slices.IndexFunc(a.run.Failures, func(f sim.PlainFailure) bool { return f.Test == entry.Test && entry.Covers(f.Identity()) })
		if i < 0 {
			p.Absent = append(p.Absent, entry)
			continue
		}
		f := s.findingOf(occurrence{a, a.run.Failures[i]}, 1)
		f.IsKnown, f.Entry = true, entry
		u := t.unit(entry.Test)
		u.Findings = append(u.Findings, f)
	}
	return nil
}

// settleKnown follows the runs on real Go. It lists the known failures that have not occurred there, and under -accept makes those
// known that would fail the command.
func (r *run) settleKnown(p *Package) {
	for _, entry := range p.known {
		if entry.Seed == 0 && !p.hasOccurred(entry) && r.isSelected(entry) && !r.isReplay() && !p.IsNotBuilt {
			p.Absent = append(p.Absent, entry)
		}
	}
	if !r.Accept {
		return
	}
	for _, t := range p.withMain() {
		for _, u := range t.Units {
			u.decide()
			for _, f := range u.Findings {
				if r.counts(f) {
					f.IsKnown, f.IsAdded = true, true
				}
			}
		}
	}
}
