package analyzer

import (
	"go/types"
	"slices"

	"github.com/distkit/dist/requirement"
)

// planSimulation decides what the word simulate means for a test, and reports what cannot work with it. stated is the test's own
// directive.
func (p *planPass) planSimulation(fn *function, stated requirement.Requirement, t *requirement.Test) {
	r := &t.Requirement
	if !r.Simulate && !r.SimulateOnly {
		return
	}
	word := requirement.WordSimulate
	switch {
	case stated.SimulateOnly:
		word = requirement.WordSimulateOnly
	case !stated.Simulate: // the package's default is meant for its searches
		if !p.maySearch(fn) {
			r.Simulate, r.SimulateOnly = false, false
		}
		return
	}
	if p.reaches(fn, func(callee *types.Func) bool { return exploreName(callee) == "Run" }) {
		return
	}
	t.Simulated = fn.kind == 'T'
	if obstacle := p.obstacleToSimulation(fn, *r); obstacle != "" {
		at, _ := fn.stated.find("", word)
		p.report(BadRequirement, at, nil, "%s cannot be simulated, because %s, or remove the word %s", t.Name, obstacle, word)
	}
}

// obstacleToSimulation says why an ordinary test cannot be simulated, with a remedy; "" if nothing is in the way.
func (p *planPass) obstacleToSimulation(fn *function, r requirement.Requirement) string {
	switch {
	case p.reaches(fn, isSweep):
		return "a sweep needs real processes: give the sweep a test of its own"
	case p.reaches(fn, func(callee *types.Func) bool { return callee.FullName() == "testing/synctest.Test" }):
		return "it calls synctest.Test, and a simulation has a fake clock already: call the function directly"
	case fn.kind == 'B':
		return "a benchmark measures real time: make it a test"
	case fn.kind == 'F':
		return "it is a fuzz target: make it a test"
	case r.Shared && !p.maySearch(fn): // a search ignores that word
		return "no other test can reach its cluster: remove the word shared"
	}
	return ""
}

func isSweep(fn *types.Func) bool { return isCrashes(fn) || exploreName(fn) == "Exchanges" }

// reaches reports whether a function, or one of this package that it leads to, refers to a function that satisfies is.
func (s *source) reaches(from *function, is func(callee *types.Func) bool) bool {
	return s.leadingTo(func(fn *function) bool {
		return slices.ContainsFunc(fn.edges, func(e edge) bool { return e.callee != nil && is(e.callee) })
	})[from]
}
