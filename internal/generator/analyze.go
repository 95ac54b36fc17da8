package generator

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/analysis/checker"
	"golang.org/x/tools/go/packages"

	"github.com/distkit/dist/analyzer"
	"github.com/distkit/dist/internal/generator/vet"
)

// analyze runs the analyzer over what was loaded and adds the units' packages
// to g.
func (g *generation) analyze(units []*unit, pkgs []*packages.Package, ctxt *build.Context) error {
	sound := pkgs[:0:0]
	for _, p := range pkgs {
		if len(p.Errors) == 0 && p.Types != nil && !p.IllTyped {
			sound = append(sound, p)
		}
	}
	pruneImports(sound)
	graph, err := checker.Analyze([]*analysis.Analyzer{analyzer.Analyzer}, sound, nil)
	if err != nil {
		return fmt.Errorf("analyze packages: %w", err)
	}
	results := make(map[*packages.Package]*vet.Result)
	for _, act := range graph.Roots {
		u := unitOf(units, act.Package)
		if u == nil {
			continue
		}
		if act.Err != nil {
			u.failed = true
			g.errors.add(token.Position{}, fmt.Sprintf("analyze %s: %v", act.Package.ID, act.Err))
			continue
		}
		for _, d := range act.Diagnostics {
			pos := act.Package.Fset.Position(d.Pos)
			switch f, ok := vet.Lookup(d.Category); {
			case !ok || f.Plan:
				u.failed = true
				g.errors.add(pos, d.Message)
			case f.Code == vet.NoBootstrap: // that is what we are here for
			default: // the plan is right whether or not the tests are
				u.findings.addFinding(pos, f.Code, d.Message)
			}
		}
		result, ok := act.Result.(*vet.Result)
		if !ok {
			return fmt.Errorf("analyze %s: the analyzer returned a %T", act.Package.ID, act.Result)
		}
		results[act.Package] = result
	}
	for _, u := range units {
		for _, p := range []*packages.Package{u.pkg, u.external} {
			if p != nil && results[p] == nil && !u.failed {
				u.failed = true
				g.errors.addBuild(token.Position{}, fmt.Sprintf("%s does not compile; go vet %[1]s says why", p.ForTest))
			}
		}
		if u.failed || u.pkg == nil && u.external == nil {
			continue
		}
		g.assemble(u, results, ctxt)
	}
	return nil
}

// unitOf returns the unit that p is the package or external test package of.
func unitOf(units []*unit, p *packages.Package) *unit {
	for _, u := range units {
		if u.pkg == p || u.external == p {
			return u
		}
	}
	return nil
}

// pruneImports leaves of the packages' imports those that were loaded too. The
// checker would run an analyzer that exports facts over all of them, and there
// is no syntax to run it over.
func pruneImports(pkgs []*packages.Package) {
	loaded := make(map[*packages.Package]bool, len(pkgs))
	for _, p := range pkgs {
		loaded[p] = true
	}
	for _, p := range pkgs {
		for path, imp := range p.Imports {
			if !loaded[imp] {
				delete(p.Imports, path)
			}
		}
	}
}

// assemble turns the results of one directory into what its files should be.
func (g *generation) assemble(u *unit, results map[*packages.Package]*vet.Result, ctxt *build.Context) {
	out := &Package{Dir: u.dir.path}
	var plans []*bootstrapPlan
	var planned []plannedTest // in both packages
	var mains []func()
	ownMain := false
	before := len(g.errors.all)
	var config *projectConfig
	for _, p := range []*packages.Package{u.pkg, u.external} {
		if p == nil {
			continue
		}
		r := results[p]
		ownMain = ownMain || r.Plan.OwnMain || r.TestMain.IsValid()
		out.Path = p.ForTest
		for i := range r.Tests {
			t := &r.Tests[i]
			pos := p.Fset.Position(t.Pos)
			pos.Filename = relative(g.dir, pos.Filename)
			out.Tests = append(out.Tests, Test{t.Test, p.PkgPath, pos, t.Why})
		}
		if !r.UsesDist {
			continue
		}
		if config == nil {
			config = g.configOf(p)
		}
		config.check(p.Fset, r.Tests, &g.errors)
		plan := g.bootstrapPlan(u.dir.path, p, r)
		plan.plan.Config = config.planPath(u.dir.path)
		plans = append(plans, plan)
		planned = append(planned, plan.tests...)
		mains = append(mains, func() { g.checkMain(p, r, planned, plan.elseMain) })
	}
	for _, check := range mains {
		check()
	}
	if len(plans) > 0 {
		u.checkSharedMain(results)
	}
	if len(plans) == 2 {
		dropRepeated(plans[0], plans[1])
		g.checkNames(out.Tests)
	}
	var files []rendering
	for i, p := range plans {
		p.plan.OwnMain = ownMain
		p.testMain = !ownMain && i == 0
		if p.testMain && p.notMain.IsValid() {
			g.errors.add(p.notMain, "TestMain is taken here, but distgen needs that name for the func TestMain(m *testing.M) that it adds to the tests: rename it")
		}
		rendered, err := p.render()
		if err != nil {
			g.errors.add(token.Position{Filename: u.dir.path}, err.Error())
			continue
		}
		files = append(files, rendered...)
	}
	if len(g.errors.all) > before {
		return
	}
	if config != nil {
		out.config = config.config
	}
	out.Files = u.dir.files(files, ctxt)
	out.Findings, _ = u.findings.list(g.dir).(Errors)
	if len(u.borne.all) > 0 && u.loses(out) {
		g.errors.all = append(g.errors.all, u.borne.all...)
		return
	}
	if len(out.Files) > 0 || len(out.Tests) > 0 {
		g.packages = append(g.packages, out)
	}
}

// bootstrapPlan collects what the bootstraps of one package say.
func (g *generation) bootstrapPlan(dir string, p *packages.Package, r *vet.Result) *bootstrapPlan {
	names, otherMain, notMain := declared(dir, p)
	b := &bootstrapPlan{
		plan:     r.Plan,
		external: p.PkgPath != p.ForTest,
		name:     p.Name,
		path:     p.PkgPath,
		importer: p.ForTest,
		declared: names,
		elseMain: otherMain,
		notMain:  notMain,
		imports:  make(map[string]string),
	}
	if b.plan.Package == "" {
		b.plan.Package = p.PkgPath
	}
	b.plan.Tests = nil
	for i := range r.Tests {
		t := &r.Tests[i]
		guard, err := parseGuard(t.Constraint)
		if err != nil {
			g.errors.add(p.Fset.Position(t.Pos), err.Error())
			continue
		}
		b.tests = append(b.tests, plannedTest{t.Test, guard})
	}
	for _, f := range r.Functions {
		pos := p.Fset.Position(f.Pos)
		if err := b.importable(f.Object); err != nil {
			if f.Called {
				g.errors.add(pos, fmt.Sprintf("%s cannot be named in a generated file: %v; use dist.Register where it is declared", f.Object.Name(), err))
			}
			continue
		}
		ok := true
		for _, t := range f.TypeArgs {
			if err := b.nameable(t); err != nil {
				if f.Called {
					g.errors.add(pos, fmt.Sprintf("this instance of %s cannot be named in a generated file: %v; use dist.Register(%[1]s[...])", f.Object.Name(), err))
				}
				ok = false
				break
			}
		}
		if !ok {
			continue
		}
		// A file without constraint names the function, so there is one under
		// that name in every build, be it declared in another file there.
		constraint := f.Constraint
		if constraint != "" && namedEverywhere(p, f.Pos) {
			constraint = ""
		}
		guard, err := parseGuard(constraint)
		if err != nil {
			g.errors.add(pos, err.Error())
			continue
		}
		b.functions = append(b.functions, nodeFunction{f.Object, f.TypeArgs, guard})
	}
	return b
}

// checkNames reports tests of a directory's two packages that have one name and
// do not need the same: they are in one binary, where a test is known by its name.
func (g *generation) checkNames(tests []Test) {
	first := make(map[string]*Test)
	for i := range tests {
		t := &tests[i]
		switch other := first[t.Name]; {
		case other == nil:
			first[t.Name] = t
		case other.Package != t.Package && !reflect.DeepEqual(other.Test, t.Test):
			g.errors.add(t.Pos, fmt.Sprintf("%s here and %[1]s at %v are in one test binary and need different clusters, but dist tells tests apart only by name: rename one", t.Name, other.Pos))
		}
	}
}

// checkMain reports a TestMain that is there in some builds only: ours would be
// one too many in these, or missing in the others. One TestMain here and one in
// a file of other builds are taken for the two halves of a whole. It is no mistake
// if the tests that need clusters are in no more builds than TestMain is.
func (g *generation) checkMain(p *packages.Package, r *vet.Result, tests []plannedTest, other token.Position) {
	here := r.TestMain.IsValid()
	switch {
	case here && !other.IsValid() && !namedEverywhere(p, r.TestMain):
		main, err := parseGuard(r.MainConstraint)
		if err == nil && !slices.ContainsFunc(tests, func(t plannedTest) bool { return !t.guard.implies(main) }) {
			return
		}
		other = p.Fset.Position(r.TestMain)
	case here || !other.IsValid():
		return
	}
	g.errors.add(other, "TestMain is behind a build constraint, and other builds of this package need one too: move it to a file without constraint")
}

// checkSharedMain finds a TestMain without dist.Main in one of a directory's two packages, where only
// the other uses dist. They are one test binary, but the analyzer sees one package at a time.
func (u *unit) checkSharedMain(results map[*packages.Package]*vet.Result) {
	if slices.ContainsFunc(u.findings.all, func(e *Error) bool { return e.Code == vet.NoMain }) {
		return
	}
	for _, p := range []*packages.Package{u.pkg, u.external} {
		if r := results[p]; r != nil && r.LacksMain && !r.UsesDist {
			u.findings.addFinding(p.Fset.Position(r.TestMain), vet.NoMain,
				fmt.Sprintf("TestMain does not call dist.Main, which the other tests in this directory need: its first statement should be os.Exit(dist.Main(m)) [%s]", vet.NoMain))
		}
	}
}

// namedEverywhere reports whether the file around pos is in every build.
func namedEverywhere(p *packages.Package, pos token.Pos) bool {
	for _, f := range p.Syntax {
		if f.FileStart <= pos && pos < f.FileEnd {
			return !fileConstrained(p.Fset.File(f.FileStart).Name(), f)
		}
	}
	return false
}

// declared returns the package-level identifiers of p in any build: what files
// outside this one declare must not be hidden either. It also returns where such
// a file declares TestMain, and where any other declaration has that name.
func declared(dir string, p *packages.Package) (names map[string]bool, otherMain, notMain token.Position) {
	names = make(map[string]bool)
	for _, n := range p.Types.Scope().Names() {
		names[n] = true
	}
	notMain = declarationOf(p, "TestMain")
	for _, path := range ignoredFiles(dir, p) {
		if isBootstrapName(filepath.Base(path)) || !strings.HasSuffix(path, ".go") {
			continue
		}
		fset := token.NewFileSet()
		f, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
		if err != nil || f.Name.Name != p.Name {
			continue // not of this build, so not ours to complain about
		}
		declare := func(name *ast.Ident) {
			names[name.Name] = true
			if name.Name == "TestMain" && !notMain.IsValid() {
				notMain = fset.Position(name.Pos())
			}
		}
		for _, d := range f.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if d.Recv == nil {
					if d.Name.Name == "TestMain" && strings.HasSuffix(path, "_test.go") {
						otherMain = fset.Position(d.Name.Pos())
					} else {
						declare(d.Name)
					}
				}
			case *ast.GenDecl:
				for _, s := range d.Specs {
					switch s := s.(type) {
					case *ast.TypeSpec:
						declare(s.Name)
					case *ast.ValueSpec:
						for _, n := range s.Names {
							declare(n)
						}
					}
				}
			}
		}
	}
	return names, otherMain, notMain
}

// declarationOf returns where the files of this build declare a name. Imports count, because
// a file cannot import a name that its package declares.
func declarationOf(p *packages.Package, name string) token.Position {
	if obj := p.Types.Scope().Lookup(name); obj != nil {
		return p.Fset.Position(obj.Pos())
	}
	for _, f := range p.Syntax {
		for _, spec := range f.Imports {
			imported := p.TypesInfo.PkgNameOf(spec)
			if imported != nil && (imported.Name() == name || imported.Name() == "." && imported.Imported().Scope().Lookup(name) != nil) {
				return p.Fset.Position(spec.Pos())
			}
		}
	}
	return token.Position{}
}

// ignoredFiles returns the files in dir that may be part of p in other builds. The go command
// lists none for an external test package.
func ignoredFiles(dir string, p *packages.Package) []string {
	if p.PkgPath == p.ForTest {
		return p.IgnoredFiles
	}
	var paths []string
	entries, _ := os.ReadDir(dir) // the scan has reported a directory that cannot be read
	for _, e := range entries {
		name := e.Name()
		isLoaded := slices.ContainsFunc(p.GoFiles, func(path string) bool { return filepath.Base(path) == name })
		if strings.HasSuffix(name, "_test.go") && name[0] != '_' && name[0] != '.' && !isLoaded {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// dropRepeated removes from the external package's functions those that the
// package's own bootstrap has under the same conditions: one binary, one table.
func dropRepeated(internal, external *bootstrapPlan) {
	have := make(map[string]bool)
	for i := range internal.functions {
		f := &internal.functions[i]
		have[f.wireName()+"\n"+f.guard.key()] = true
	}
	external.functions = slices.DeleteFunc(external.functions, func(f nodeFunction) bool {
		return have[f.wireName()+"\n"+f.guard.key()] || have[f.wireName()+"\n"]
	})
}
