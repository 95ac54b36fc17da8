package analyzer

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"go/ast"
	"go/types"
	"reflect"
	"slices"
	"strings"
	"sync"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/generator/vet"
	"github.com/distkit/dist/requirement"
)

// planAnalyzer finds which test needs which cluster, and reports what leaves that
// in doubt. Its facts tell packages that import this one what its functions do.
var planAnalyzer = &analysis.Analyzer{
	Name:       "distplan",
	Doc:        "find which test needs which cluster",
	Run:        runPlan,
	ResultType: reflect.TypeFor[*planPass](),
	FactTypes:  []analysis.Fact{new(requires), new(isRegistered), new(networkFaults), new(diskFaults), new(otherFaults), new(servesValues)},
}

// A planPass is one run of planAnalyzer. The other two go by its source and result.
type planPass struct {
	*source
	findings
	result *vet.Result

	def          *statement          // the package's default; nil if there is none
	defIsUsed    bool                // some test has taken its words
	values       []value             // node functions that test files name as values, in source order
	assignedVars map[*types.Var]bool // see assigned
	parting      map[*function]bool  // see parts
	spoiling     map[*function]bool  // see spoils
	injectors    map[*function]bool  // see injecting

	// These return the functions that lead to a search, to a sweep, and to what needs embedded nodes.
	searching, sweeping, embedding func() map[*function]bool
}

func runPlan(pass *analysis.Pass) (any, error) {
	p := &planPass{
		source: &source{
			pass:         pass,
			byObj:        make(map[*types.Func]*function),
			byDecl:       make(map[*ast.FuncDecl]*function),
			namedOutside: make(map[*types.Func]bool),
			untraced:     make(map[string]bool),
		},
		result: new(vet.Result),
	}
	p.searching = sync.OnceValue(func() map[*function]bool { return p.callersOf(isSearch) })
	p.sweeping = sync.OnceValue(func() map[*function]bool { return p.callersOf(isSweep) })
	p.embedding = sync.OnceValue(func() map[*function]bool { return p.leadingTo(func(fn *function) bool { return fn.embeds }) })
	if len(pass.Files) == 0 || pass.Pkg.Name() == "main" && strings.HasSuffix(pass.Pkg.Path(), ".test") {
		return p, nil // loaded without source, or the main package that the go command writes
	}
	p.readFiles()
	for _, f := range slices.Concat(p.files, p.ignored) {
		p.readIgnores(f, slices.Contains(p.ignored, f))
		p.readDirectives(f)
	}
	if p.concernsDist() {
		for _, f := range p.files {
			if !f.generated {
				p.readCalls(f)
			}
		}
		p.findReached()
		p.exportFacts()
	}
	p.planTests()
	p.findFunctions()
	p.findTestMain()
	p.finishPlan()
	return p, nil
}

// planTests decides for every test what it needs.
func (p *planPass) planTests() {
	p.result.Plan.Package = p.pass.Pkg.Path()
	for _, fn := range p.funcs {
		if fn.kind == 0 {
			continue
		}
		calls := fn.reached
		if fn.stated != nil || len(calls) > 0 {
			p.result.Tests = append(p.result.Tests, p.planTest(fn, calls))
		} else if t, ok := p.planWithoutCluster(fn); ok {
			p.result.Tests = append(p.result.Tests, t)
		}
	}
	p.checkDefault()
	for _, t := range p.result.Tests {
		p.result.Plan.Tests = append(p.result.Plan.Tests, t.Test)
	}
}

// checkDefault reports a package's default, or its word simulate, if no test has it.
func (p *planPass) checkDefault() {
	if p.def == nil || len(p.ignored) > 0 { // the tests of another build may have it
		return
	}
	isSimulated := func(t vet.Test) bool { return t.Requirement.Simulate }
	switch {
	case p.def.Simulate && !p.def.SimulateOnly && !slices.ContainsFunc(p.result.Tests, isSimulated):
		at, _ := p.def.find("", needs.WordSimulate)
		p.report(vet.Unused, at, nil, "simulate has no effect: in a package's default it applies only to searches: write it above each test, or write simulate=only")
	case !p.defIsUsed:
		p.report(vet.Unused, p.def.at(), nil, "the package's default has no effect: it applies only to tests of this package that need a cluster and do not declare its size")
	}
}

// planTest combines the directive of one test, the calls it reaches and the
// package's default.
func (p *planPass) planTest(fn *function, calls []*reached) vet.Test {
	var def, stated requirement.Requirement
	if p.def != nil {
		def = p.def.Requirement
	}
	if fn.stated != nil {
		stated = fn.stated.Requirement
	}
	t := vet.Test{Test: requirement.Test{Name: fn.decl.Name.Name, Faults: p.parts(fn), Disks: p.spoils(fn)}, Constraint: fn.file.constraint}
	var decided *reached
	usedDefault := false
	for i, call := range calls {
		need, agreed := p.agree(fn, stated, call)
		if need.Nodes == 0 && need.Groups == nil && p.def != nil && !call.Dynamic {
			need, usedDefault = needs.WithDefault(need, def), true
		}
		if agreed {
			p.checkNeed(fn, call, need)
		}
		if i == 0 {
			t.Requirement = need
			decided = call
			continue
		}
		if nodesOf(need) > nodesOf(t.Requirement) {
			decided = call
		}
		t.Requirement = needs.Join(t.Requirement, need)
	}
	p.checkDirective(fn, calls)
	switch {
	case len(calls) == 0:
		t.Requirement = needs.WithDefault(stated, def)
		p.defIsUsed = p.defIsUsed || nodesOf(stated) == 0
	case stated.Nodes != 0:
		t.Requirement.Nodes = stated.Nodes
	case stated.Groups != nil:
		t.Requirement.Groups = stated.Groups
	}
	if stated.Shared {
		t.Requirement.Shared = true // also where subtests share clusters of several programs
	}
	p.planSimulation(fn, stated, &t.Test)
	p.checkEmbedding(fn, t.Requirement, calls)
	if t.Requirement.Shared && !p.maySearch(fn) { // a search ignores that word
		p.checkSharedFaults(fn)
	}
	if fn.stated != nil {
		t.Pos, t.Why = fn.stated.at().pos, needs.Comments(stated)
	} else {
		t.Pos, t.Why = decided.last.pos, p.why(decided)
	}
	if usedDefault {
		p.defIsUsed = true
		t.Why += "; the package's default is " + needs.Comments(def)
	}
	return t
}

// nodesOf returns how many nodes r names, of all groups.
func nodesOf(r requirement.Requirement) int {
	n := r.Nodes
	for _, g := range r.Groups {
		n += g.Nodes
	}
	return n
}

// agree merges a test's directive with one call it reaches, and reports where
// they contradict each other.
func (p *planPass) agree(fn *function, stated requirement.Requirement, call *reached) (requirement.Requirement, bool) {
	need, err := needs.Merge(stated, call.Requirement)
	var conflict *needs.Conflict
	if !errors.As(err, &conflict) {
		return need, true
	}
	// At the call if the test itself makes it; a helper has other callers too.
	at, _ := fn.stated.find(conflict.Group, conflict.Word)
	related := analysis.RelatedInformation{Pos: call.last.pos, End: call.last.end, Message: "the call is here"}
	how := ""
	if call.direct() {
		related = analysis.RelatedInformation{Pos: at.pos, End: at.end, Message: "the directive is here"}
		at = call.last.at(conflict.Word)
	} else {
		how = fmt.Sprintf("; %s %s", fn.decl.Name.Name, p.why(call))
	}
	p.reportRelated(vet.Disagree, at, []analysis.RelatedInformation{related}, nil, "%v%s", conflict, how)
	return need, false
}

// checkNeed reports a requirement that is complete and cannot be met, and a
// size that nobody can know beforehand.
func (p *planPass) checkNeed(fn *function, call *reached, need requirement.Requirement) {
	direct := call.direct()
	at := func(word string) analysis.Range {
		if direct {
			return call.last.at(word)
		}
		return fn.decl.Name
	}
	how := ""
	if !direct {
		how = fmt.Sprintf("; %s %s", fn.decl.Name.Name, p.why(call))
	}
	unbound := call.Dynamic && !bounds(fn.stated, call)
	if unbound {
		p.reportRelated(vet.NoBound, at(needs.WordNodes), call.where(), nil,
			"the size of this cluster is not constant: %s needs a //dist:nodes=N directive as its upper bound%s", fn.decl.Name.Name, how)
	}
	if err := needs.Validate(need); err != nil && !call.Open && !unbound {
		word := needs.WordShared
		if need.Nodes != 0 && need.Min > need.Nodes {
			word = needs.WordMin
		}
		p.reportRelated(vet.BadRequirement, at(word), call.where(), nil, "%s has an impossible requirement: %v%s", fn.decl.Name.Name, err, how)
	}
}

// bounds reports whether a directive names the sizes that are not constant in a call.
func bounds(s *statement, call *reached) bool {
	if s == nil {
		return false
	}
	for _, g := range call.Groups {
		if stated, ok := needs.FindGroup(s.Requirement, g.Name); g.Nodes == 0 && (!ok || stated.Nodes == 0) {
			return false
		}
	}
	return nodesOf(s.Requirement) > 0
}

// where points to the call, or to the step in this package that leads there.
func (r *reached) where() []analysis.RelatedInformation {
	return []analysis.RelatedInformation{{Pos: r.last.pos, End: r.last.end, Message: "the call is here"}}
}

// checkDirective reports a directive that says more than the test asks for:
// the test would run, and not as its author believes.
func (p *planPass) checkDirective(fn *function, calls []*reached) {
	d := fn.stated
	if d == nil || p.opaque(fn) {
		return
	}
	if len(calls) == 0 {
		if p.registers() || onlyAsksForSimulation(d.Requirement) {
			return
		}
		p.report(vet.Unused, d.at(), nil, "%s has a dist directive and never calls dist.Require: it runs without a cluster", fn.decl.Name.Name)
		return
	}
	largest := 0
	for _, call := range calls {
		if call.Dynamic || call.Nodes == 0 {
			return
		}
		largest = max(largest, call.Nodes)
	}
	if at, ok := d.find("", needs.WordNodes); ok && largest < d.Nodes {
		right := needs.Format(requirement.Requirement{Nodes: largest})
		p.reportRelated(vet.LooseBound, at, calls[0].where(), replace("write "+right, at, right),
			"the directive says nodes=%d, but no call of %s asks for more than %d", d.Nodes, fn.decl.Name.Name, largest)
	}
}

// finishPlan settles what depends on all the rest.
func (p *planPass) finishPlan() {
	r := p.result
	tests, requires := false, false
	for _, f := range p.files {
		tests = tests || f.test && !f.generated
	}
	for _, u := range p.uses {
		if u.file.test && (u.name == "Require" || u.name == "Main") {
			requires = true
		}
	}
	r.UsesDist = tests && (len(r.Tests) > 0 || len(r.Functions) > 0 || requires)
	r.Plan.Digest = p.digest()
}

// digest sums up what the bootstrap says, without positions, so that moving a
// test does not make it stale. What is only in some builds is left out: the
// bootstrap must not look stale on all systems but the one it was written on.
func (p *planPass) digest() string {
	var lines []string
	line := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	for _, fn := range p.funcs {
		if fn.kind == 0 || fn.file.constraint != "" {
			continue
		}
		for _, t := range p.result.Plan.Tests {
			if t.Name == fn.decl.Name.Name {
				line("test %s %s", t.Name, needs.Format(t.Requirement))
				if t.Faults {
					line("faults %s", t.Name)
				}
				if t.Disks {
					line("disks %s", t.Name)
				}
				if t.Simulated && !p.maySearch(fn) { // a search has to keep the digest of earlier releases
					line("simulated %s", t.Name)
				}
			}
		}
	}
	for _, f := range p.result.Functions {
		named := p.fileOf(f.Pos)
		if f.Constraint != "" || named != nil && named.constraint != "" {
			continue
		}
		line("func %s", functionKey(&f))
	}
	slices.Sort(lines)
	head := fmt.Sprintf("package %s\nown main %t\n", p.result.Plan.Package, p.result.Plan.OwnMain)
	sum := sha256.Sum256([]byte(head + strings.Join(lines, "\n")))
	return hex.EncodeToString(sum[:8])
}

// functionKey tells functions apart: the full name, with the type arguments.
func functionKey(f *vet.Function) string {
	key := f.Object.FullName()
	if len(f.TypeArgs) == 0 {
		return key
	}
	var args []string
	for _, t := range f.TypeArgs {
		args = append(args, types.TypeString(t, nil))
	}
	return key + "[" + strings.Join(args, ",") + "]"
}

// findTestMain looks for a TestMain that distgen did not write.
func (p *planPass) findTestMain() {
	for _, fn := range p.funcs {
		if fn.file.test && isTestMain(fn.decl) {
			p.result.TestMain = fn.decl.Name.Pos()
			p.result.MainConstraint = fn.file.constraint
			p.result.Plan.OwnMain = true
		}
	}
}
