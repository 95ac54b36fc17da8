package suite

import (
	"slices"

	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file has what differs for the trials that the tests of a package share, as they share a process under go test.

// togetherSeeds is how many of those there are for each five seeds of a test.
const togetherSeeds = 2

// newTogether returns the search for the tests that have had their own seeds, and can be simulated; nil if those are not several.
func (r *run) newTogether(p *Package) *search {
	s := r.newSearch(p, &p.Main)
	s.alone = make(map[string]map[string][]Failure)
	if !r.rules.WantsAnyOrder {
		s.base.shuffle = r.Shuffle
	}
	var left []string
	for _, own := range p.searches {
		name := own.test.Name
		// go test gives a test that it simulates a process of its own.
		if own.isCostly || own.test.MustSimulate || !own.test.IsSearched || own.parked != nil || own.tally(name).isLimited() {
			continue
		}
		s.alone[name] = make(map[string][]Failure)
		s.lengthAlone += own.longestPass
		for _, f := range own.failures {
			s.alone[name][f.Test] = append(s.alone[name][f.Test], *f) // a copy, since under -for both searches go on at once
		}
		for _, part := range own.order {
			if part.name != "" && part.isLimited() {
				left = append(left, part.name)
			}
		}
	}
	if len(s.alone) < 2 {
		return nil
	}
	left = append(left, slices.DeleteFunc(slices.Clone(p.listed), func(name string) bool { return s.alone[name] != nil || !r.Selection.Selects(name) })...)
	s.base = s.base.omitting(left...)
	return s
}

// spoilers returns the parts of a shared trial that have failed as they do alone, and leaves them out from now on. They may have left
// anything behind, so the trial is no evidence.
func (s *search) spoilers(t *attempt) (names []string) {
	if s.alone == nil {
		return nil
	}
	if name := s.hangsAgain(t); name != "" {
		s.base = s.base.omitting(name)
		return []string{name}
	}
	// The work of all tests adds up, and may look like a hang. But their virtual time is then about the sum of what each takes alone.
	mayOnlyBeSlow := t.Simulation.Length < hangFactor*s.lengthAlone
	if crash := t.crash(); crash != nil && crash.How == trial.Hang && !crash.HasCycle && mayOnlyBeSlow {
		t.Unsupported, t.Failures = &trial.Unsupported{Text: "the tests do not finish in time when run together\n" + crash.Text}, t.Failures[:len(t.Failures)-1]
	}
	for _, occurred := range t.Failures {
		for _, own := range s.failuresAlone(occurred.Test) {
			needsOthers := !own.Evidence.HasPassed && s.hasPassed(own.Test) // and is flaky among them
			isAlike := own.Origin() == occurred.Origin() && (own.Test == occurred.Test || occurred.Test == "")
			if isAlike && !needsOthers && !slices.Contains(t.omit, own.Test) {
				names = append(names, own.Test)
			}
		}
	}
	s.base = s.base.omitting(names...) // at no cost of omissions, since one trial finds any number of them
	return names
}

// hangsAgain returns the top-level test that hangs in a shared trial, if a hang of it has been reported already. Proving another would
// take minutes among the tickers that other tests have left.
func (s *search) hangsAgain(t *attempt) string {
	if s.alone == nil || t.hang() == nil {
		return ""
	}
	name := transcript.Top(t.hang().Test)
	if _, ok := s.pkg.hanging.Load(name); !ok || slices.Contains(t.omit, name) {
		return ""
	}
	return name
}

// failuresAlone returns those of a part in the search of its test. What fails TestMain, such as a leak, may be the doing of any test.
func (s *search) failuresAlone(name string) (all []Failure) {
	if name != "" {
		return s.alone[transcript.Top(name)][name]
	}
	for test, byPart := range s.alone {
		all = append(all, byPart[test]...)
	}
	return all
}

// concludeTogether adds the failures of the shared trials to their parts, unless a test's own search has found them too.
func (s *search) concludeTogether() {
	s.pkg.TogetherTrials = s.seeds
	if t := s.tally("").stopped; t != nil {
		part := s.pkg.partOf("")
		part.Evidence.Limit, part.Reason, part.Shows = "the tests cannot run together: "+t.Unsupported.Line(), t.Unsupported.Details(), s.command(s.pkg, t.trialConfig).String()
	}
	for _, f := range s.failures {
		if f.Test == "" && s.pkg.failsAlone(f) { // under -for, that search may have found it later
			continue
		}
		part := s.pkg.partOf(f.Test)
		if !slices.ContainsFunc(part.Failures, func(own *Failure) bool { return own.key == f.key && !own.Evidence.WantsSeeds() }) {
			part.Failures = append(slices.Clip(part.Failures), f)
		}
		if part.Shows == "" {
			part.Reason, part.Shows = f.Text, f.Replay()
		}
	}
}

// failsAlone reports whether the search of some test has settled a failure of the same origin as one of TestMain.
func (p *Package) failsAlone(f *Failure) bool {
	return slices.ContainsFunc(p.searches, func(s *search) bool {
		return slices.ContainsFunc(s.failures, func(own *Failure) bool { return own.Origin() == f.Origin() && own.Evidence.FailsAnyway() })
	})
}
