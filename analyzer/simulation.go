package analyzer

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/generator/vet"
	"github.com/distkit/dist/requirement"
)

// planSimulation decides what the word simulate means for a test, and reports what cannot work with it. stated is the test's own
// directive.
func (p *planPass) planSimulation(fn *function, stated requirement.Requirement, t *requirement.Test) {
	r := &t.Requirement
	if !r.Simulate && !r.SimulateOnly && !needs.Embeds(*r) {
		return
	}
	word := needs.WordSimulate
	switch {
	case r.SimulateOnly: // even as a default, since such a test must never run on real processes
		word = needs.WordSimulateOnly
	case needs.Embeds(*r) && !stated.Simulate:
		if word = needs.WordEmbedded; fn.kind != 'T' || !p.reaches(fn, p.injecting()) { // a shared harness must change no other test
			return
		}
	case !stated.Simulate: // the package's default is meant for its searches
		r.Simulate = p.maySearch(fn)
		return
	}
	if p.reaches(fn, p.searching()) {
		return
	}
	t.Simulated = fn.kind == 'T'
	if blocker := p.whyNotSimulated(fn, *r); blocker != "" {
		var at analysis.Range = fn.decl.Name
		if stated.Simulate || stated.SimulateOnly {
			at, _ = fn.stated.find("", word)
		}
		p.report(vet.BadRequirement, at, nil, "%s cannot be simulated, because %s, or remove the word %s", t.Name, blocker, word)
	}
}

// planWithoutCluster plans a test that has no directive and needs no cluster, if the package's default is to simulate all tests.
// It gets no word, so it runs as ever where a simulation lacks something: nothing says that it needs virtual time.
func (p *planPass) planWithoutCluster(fn *function) (_ vet.Test, ok bool) {
	if p.def == nil || !p.def.SimulateOnly {
		return vet.Test{}, false
	}
	if p.reaches(fn, p.searching()) || p.whyNotSimulated(fn, requirement.Requirement{}) != "" {
		return vet.Test{}, false
	}
	p.defIsUsed = true
	t := requirement.Test{Name: fn.decl.Name.Name, Simulated: true}
	return vet.Test{Test: t, Constraint: fn.file.constraint, Pos: fn.decl.Name.Pos(), Why: "no cluster; simulated by the package's default"}, true
}

// onlyAsksForSimulation reports whether a directive has an effect even on a test without a cluster, and no word that has none.
func onlyAsksForSimulation(r requirement.Requirement) bool {
	text := needs.Format(r)
	return text == needs.WordSimulate || text == needs.WordSimulateOnly
}

// whyNotSimulated says why a scripted test cannot be simulated, with a remedy; "" if nothing is in the way.
func (p *planPass) whyNotSimulated(fn *function, r requirement.Requirement) string {
	switch {
	case p.reaches(fn, p.sweeping()):
		return "a sweep needs real processes: give the sweep a test of its own"
	case fn.kind == 'B':
		return "a benchmark measures real time: make it a test"
	case fn.kind == 'F':
		return "it is a fuzz target: make it a test"
	case r.Shared && !p.maySearch(fn): // a search ignores that word
		return "no other test can reach its cluster: remove the word shared"
	}
	return ""
}

// checkEmbedding reports a test that passes a closure to a node which is a process.
func (p *planPass) checkEmbedding(fn *function, r requirement.Requirement, calls []*reached) {
	mayEmbed := needs.Embeds(r) || len(calls) == 0 || slices.ContainsFunc(calls, func(c *reached) bool { return c.Open || needs.Embeds(c.Requirement) })
	if !mayEmbed && p.embedding()[fn] {
		p.report(vet.BadRequirement, fn.decl.Name, nil, "%s needs embedded nodes, as Embed does, but its nodes are processes: add the word %s to its directive",
			fn.decl.Name.Name, needs.WordEmbedded)
	}
}

func isSearch(fn *types.Func) bool { return exploreName(fn) == "Run" }

func isSweep(fn *types.Func) bool {
	return isCrashes(fn) || isServiceSweep(fn) || exploreName(fn) == "InProcess"
}

// isServiceSweep reports whether fn taps the connections of a group of nodes. The methods of explore.Service do not.
func isServiceSweep(fn *types.Func) bool {
	name := exploreName(fn)
	return (name == "Exchanges" || name == "Interleavings") && fn.Signature().Recv() == nil
}

// callersOf returns the functions that lead to a callee that satisfies is, within this package.
func (s *source) callersOf(is func(callee *types.Func) bool) map[*function]bool {
	return s.leadingTo(func(fn *function) bool {
		return slices.ContainsFunc(fn.edges, func(e edge) bool { return e.callee != nil && is(e.callee) })
	})
}

// reaches reports whether a test is among the leading functions. It may be so through the methods of a suite.
func (s *source) reaches(test *function, leading map[*function]bool) bool {
	return leading[test] || slices.ContainsFunc(s.suiteMethods(test), func(method *function) bool { return leading[method] })
}

// suiteMethods returns the methods TestXxx of the types of this package that a test names. A framework calls them by reflection.
func (s *source) suiteMethods(test *function) (methods []*function) {
	for n := range ast.Preorder(test.decl) {
		id, _ := n.(*ast.Ident)
		name, ok := s.pass.TypesInfo.Uses[id].(*types.TypeName)
		if !ok || name.Pkg() != s.pass.Pkg {
			continue
		}
		for selection := range types.NewMethodSet(types.NewPointer(name.Type())).Methods() {
			method := selection.Obj().(*types.Func).Origin()
			if fn := s.byObj[method]; fn != nil && strings.HasPrefix(method.Name(), "Test") {
				methods = append(methods, fn)
			}
		}
	}
	return methods
}
