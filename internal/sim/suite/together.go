package suite

import (
	"context"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/ddmin"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file has what differs for the trials that the tests of a package share, as they share a process under go test.

// togetherSeeds is how many of those there are for each five seeds of a test.
const togetherSeeds = 2

// A member is what the shared trials know of a test from its own. It is a copy, since under -for both searches go on at once.
type member struct {
	failures []failureCase
	limited  []string      // the subtests that cannot be simulated
	length   time.Duration // of virtual time
	isWhole  bool          // it has run in all shared trials so far, with all its subtests
}

// newTogether returns the search for the tests that have had their own seeds, and can be simulated; nil if those are not several.
func (r *run) newTogether(p *Package) *search {
	s := &search{run: r, pkg: p, test: &p.Main, nextSeed: r.seedSource(), members: make(map[string]*member)}
	s.base = recipe{Selection: r.Selection, without: r.Without}
	if r.Shuffle != "on" {
		s.base.shuffle = r.Shuffle
	}
	var left []string
	for _, own := range p.searches {
		if name := own.test.Name; own.test.IsSearched && !own.record(name).isLimited() {
			s.tests, s.members[name] = append(s.tests, name), own.asMember()
			s.members[name].length = own.shown.run.Facts.Length
			left = append(left, s.members[name].limited...)
		}
	}
	if len(s.tests) < 2 {
		return nil
	}
	for _, name := range slices.Compact(p.simulable) {
		if s.members[name] == nil && r.Selection.Selects(name) {
			left = append(left, name)
		}
	}
	s.base = s.base.omitting(left)
	return s
}

func (e *evidence) asMember() *member {
	m := new(member)
	for _, r := range e.order {
		if r.name != "" && r.isLimited() {
			m.limited = append(m.limited, r.name)
		}
		for _, c := range r.cases {
			m.failures = append(m.failures, *c)
		}
	}
	m.isWhole = m.limited == nil
	return m
}

// failureOf returns the case of a failure that a test has had alone, or nil.
func (s *search) failureOf(f sim.PlainFailure) *failureCase {
	if m := s.members[transcript.Top(f.Test)]; m != nil {
		if i := slices.IndexFunc(m.failures, func(c failureCase) bool { return c.first.is(f) }); i >= 0 {
			return &m.failures[i]
		}
	}
	return nil
}

// isLimited reports whether a test has met a limit that has ended its trial, or that may be why it always fails.
func (r *record) isLimited() bool { return r.stop != nil || r.denied != nil && r.isWaiting() }

// withoutFalseHang takes a hang that is no deadlock for a limit. The work of all tests adds up, and may look like one.
func withoutFalseHang(a attempt) attempt {
	if n := len(a.run.Failures); n > 0 && a.run.Failures[n-1].How == sim.Hang {
		a.run.Stop = &sim.Stop{Text: "they do not end in time", Details: a.run.Failures[n-1].Text}
		a.run.Failures = a.run.Failures[:n-1]
	}
	return a
}

// withoutOwnFailures reports whether some tests of a shared trial have failed as they do alone. They may have left anything behind,
// so the trial is spoiled, and again is the one without those failures, or nil.
func (s *search) withoutOwnFailures(a attempt) (again *attempt, isSpoiled bool) {
	var names []string
	hasOthers, isAlwaysSpoiled := false, false
	for _, f := range a.run.Failures {
		own := s.ownFailures(a, f)
		hasOthers = hasOthers || own == nil
		for _, c := range own {
			if c.excuse != nil { // the same line may fail for the other tests too
				return &attempt{recipe: a.recipe.lacking(c.excuse.part), omitted: a.omitted}, true
			}
			if name := c.first.Test; !slices.Contains(names, name) {
				names, s.members[transcript.Top(name)].isWhole = append(names, name), false
				if c.isWaiting() && !s.hasPassed(name, 0) {
					s.omitted = append(s.omitted, name)
				}
			}
			isAlwaysSpoiled = isAlwaysSpoiled || c.isWaiting() && c.Kind == policy.Check || c.IsKnown
		}
	}
	if r := s.record(""); hasOthers && isAlwaysSpoiled && r.stop == nil { // so no trial can tell whether go test has those too
		r.stop = &limit{text: "others fail after one that also fails alone", recipe: a.whole()}
	}
	if names == nil {
		return nil, false
	}
	return s.omitting(a, names...), true
}

// ownFailures returns the cases of the tests' own searches that explain a failure of a shared trial.
func (s *search) ownFailures(a attempt, f sim.PlainFailure) (own []*failureCase) {
	suspects := []string{f.Test}
	if f.How == sim.MainExit { // as after a check for leaks, which any test may have failed
		suspects = slices.DeleteFunc(slices.Clone(s.tests), func(name string) bool { return slices.Contains(a.omitted, name) })
	}
	for _, f.Test = range suspects {
		switch c := s.failureOf(f); {
		case c == nil:
		case c.isWaiting() && s.hasPassed(f.Test, len(a.omitted)): // it needs the others, and is flaky among them
		case c.excuse != nil && slices.Contains(a.recipe.without, c.excuse.part):
		default:
			own = append(own, c)
		}
	}
	return own
}

// fewestTests returns a failure in a trial with as few other tests as it needs, and those. It is delta debugging, so a failure
// that needs one of n tests costs about as much as a few trials of all.
func (s *search) fewestTests(ctx context.Context, o occurrence) (_ occurrence, others []string, _ error) {
	victim, hasBegun := transcript.Top(o.Test), make(map[string]bool)
	for t := range o.run.Log.All() { // those that have not begun cannot matter
		if t.Name != victim && t.Name == transcript.Top(t.Name) && !hasBegun[t.Name] {
			hasBegun[t.Name], others = true, append(others, t.Name)
		}
	}
	budget := max(shrinkingCost, 20*o.run.CPU)
	failsWith := func(tests []string) (bool, error) {
		c := o.recipe
		if victim != "" {
			tests = append(slices.Clip(tests), victim)
		}
		c.Selection = s.Selection
		if c.Run = s.runPattern(tests); len(tests) == 1 {
			c.top, c.shuffle = tests[0], ""
		}
		c = c.omitting(s.limitedIn(tests, o.omitted))
		next, cost := seedsFrom(c.seed), time.Duration(0)
		// A race needs luck, which is cheap with few tests. A replay has only its seed.
		for tries := 0; budget > 0 && (tries < 2 || tries < 10 && cost < shrinkingCost/25); tries++ {
			a, err := s.attempt(ctx, c.withSeed(next()), nil)
			if err != nil {
				return false, err
			}
			cost, budget = cost+a.run.CPU, budget-a.run.CPU
			if again, occurs := o.in(a); occurs {
				o = again
				return true, nil
			}
			if a.run.Facts.Unvaried || s.isReplay() {
				break
			}
		}
		return false, nil
	}
	// Without any other, a test that depends on its predecessors would fail for that reason.
	fewest := 1
	if m := s.members[victim]; m != nil && !slices.ContainsFunc(m.failures, func(c failureCase) bool { return c.isWaiting() }) {
		fewest = 0
	}
	reducing, stop := context.WithCancel(ctx)
	defer stop()
	var err error
	slices.Reverse(others) // the tests that have begun last are the least likely to matter
	others, _ = ddmin.Minimize(reducing, others, func(some []string) (fails bool) {
		if len(some) < fewest {
			return false
		}
		inOrder := slices.Clone(some)
		slices.Reverse(inOrder)
		if fails, err = failsWith(inOrder); err != nil || budget <= 0 {
			stop()
		}
		return fails
	})
	slices.Reverse(others)
	return o, others, err
}

// failsAgain reports whether the tests of a failure also have it with one of a few other seeds.
func (s *search) failsAgain(ctx context.Context, o occurrence) (bool, error) {
	next, cost := seedsFrom(o.recipe.seed+1), time.Duration(0)
	for tries := 0; tries < 2 || tries < 20 && cost < narrowingCost; tries++ {
		a, err := s.attempt(ctx, o.recipe.withSeed(next()), o.omitted)
		if _, occurs := o.in(a); occurs || err != nil {
			return occurs, err
		}
		cost += a.run.CPU
	}
	return false, nil
}

// limitedIn returns the subtests of some tests that cannot be simulated, or that a trial has left out.
func (s *search) limitedIn(tests, omitted []string) (names []string) {
	for _, test := range tests {
		if m := s.members[test]; m != nil {
			names = append(names, m.limited...)
		}
	}
	for _, name := range omitted {
		if slices.Contains(tests, transcript.Top(name)) {
			names = append(names, name)
		}
	}
	return names
}

// lacksTestBetween reports whether a test may fail only because one that cannot be simulated has not cleaned up after some others.
func (s *search) lacksTestBetween(o occurrence, others []string) bool {
	if s.hasPassed(o.Test, len(o.omitted)) {
		return false
	}
	tests := s.pkg.Tests
	if o.How == sim.MainExit { // it may check that all tests have run
		return slices.ContainsFunc(tests, func(t *Test) bool { return s.pkg.isLeftOut(t) || isExample(t.Name) })
	}
	if o.recipe.shuffle == "" {
		first := slices.IndexFunc(tests, func(t *Test) bool { return slices.Contains(others, t.Name) })
		last := slices.IndexFunc(tests, func(t *Test) bool { return t.Name == transcript.Top(o.Test) })
		if first < 0 || first > last || o.run.Log.Find(tests[first].Name).IsParallel {
			return false
		}
		tests = tests[first:last]
	}
	return slices.ContainsFunc(tests, s.pkg.isLeftOut)
}

// isLeftOut reports whether some shared trial has lacked a test, or a part of it. Examples run last, so nothing depends on them.
func (p *Package) isLeftOut(t *Test) bool {
	isWhole := p.together != nil && p.together.members[t.Name] != nil && p.together.members[t.Name].isWhole
	return !isWhole && !isExample(t.Name)
}
