package distkit

import (
	"cmp"
	"context"
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/go/types/typeutil"

	"github.com/distkit/dist/internal/generator"
)

const explorePath = "github.com/distkit/dist/explore"

// A searchSource is what the source of one package says about its searches.
type searchSource struct {
	path, dir string
	// tests has the tests that may reach explore.Run. The value is true if the test leads there through functions, variables
	// and the tests of suites, and false if it only uses a type with such a method, or a registry.
	tests map[string]bool
	calls map[string][]string // the calls of explore.Run in test files, as "kv_test.go:12", each with the tests that may reach it

	methods   map[string]bool // the names of the methods that look like the tests of a suite: whether one can reach explore.Run
	specFiles []string        // the base names of the files that declare Ginkgo specs, some of which may search
}

// A searchFinder reads the packages that some patterns match.
type searchFinder struct {
	patterns []string
	seen     map[string]bool // the files of earlier calls of find
}

// find returns the packages that have searches, sorted by directory.
//
// tags replaces the build tags of GOFLAGS, unless it is nil. Nobody has promised that other tags build, so their errors are
// ignored. And if they add no file to those of earlier calls, there is nothing to find.
func (f *searchFinder) find(ctx context.Context, tags []string) ([]*searchSource, error) {
	cfg := &packages.Config{Context: ctx, Tests: true, Mode: packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps}
	if tags != nil {
		cfg.BuildFlags = []string{"-tags=" + strings.Join(tags, ",")}
	}
	load := func(patterns []string) ([]*packages.Package, error) {
		roots, err := generator.LoadPackages(cfg, patterns...)
		for p := range packages.Postorder(roots) {
			if p.Errors != nil && tags == nil {
				return nil, fmt.Errorf("load %s: %v", p.ID, p.Errors[0])
			}
		}
		return roots, err
	}
	roots, err := load(f.patterns)
	if err != nil {
		return nil, err
	}

	// Only packages that import explore, directly or indirectly, are worth type-checking from source.
	var users []string
	leads, sources, before := make(map[*packages.Package]bool), make(map[string]*searchSource), len(f.seen)
	for p := range packages.Postorder(roots) {
		for _, imported := range p.Imports {
			leads[p] = leads[p] || leads[imported] || imported.PkgPath == explorePath
		}
		if !leads[p] || strings.HasSuffix(p.ID, ".test") {
			continue
		}
		path := strings.TrimSuffix(p.PkgPath, "_test")
		users = append(users, path)
		if slices.Contains(roots, p) {
			sources[p.Dir] = &searchSource{path: path, dir: p.Dir, tests: make(map[string]bool), calls: make(map[string][]string), methods: make(map[string]bool)}
			for _, file := range p.GoFiles {
				f.seen[file] = true
			}
		}
	}
	if len(f.seen) == before {
		return nil, nil
	}
	cfg.Mode = packages.LoadSyntax
	loaded, err := load(users)
	if err != nil {
		return nil, err
	}
	newMentions(loaded).describe(sources)
	maps.DeleteFunc(sources, func(_ string, s *searchSource) bool { return len(s.tests)+len(s.calls) == 0 })
	return slices.SortedFunc(maps.Values(sources), func(a, b *searchSource) int { return cmp.Compare(a.dir, b.dir) }), nil
}

// A declaration identifies a package-level declaration, or a method of one. With a directory as pkg and a file as name, it stands
// for the part of [initOf] that is in that file.
type declaration struct{ pkg, name, method string }

var exploreRun = declaration{pkg: explorePath, name: "Run"}

// initOf stands for all code that runs when a package or its external tests are initialized. Ginkgo's specs are declared there.
func initOf(dir string) declaration { return declaration{pkg: dir, name: "init"} }

func (d declaration) runsSpecs() bool {
	return strings.Contains(d.pkg, "/ginkgo/v2") && strings.HasPrefix(d.name, "RunSpecs")
}

func declarationOf(o types.Object) (d declaration, ok bool) {
	if f, isFunc := o.(*types.Func); isFunc && f.Signature().Recv() != nil {
		receiver := f.Signature().Recv().Type()
		if pointer, isPointer := receiver.(*types.Pointer); isPointer {
			receiver = pointer.Elem()
		}
		if named, isNamed := types.Unalias(receiver).(*types.Named); isNamed {
			o, d.method = named.Obj(), f.Name()
		}
	}
	if o == nil || o.Pkg() == nil || o.Pkg().Scope().Lookup(o.Name()) != o {
		return declaration{}, false
	}
	d.pkg, d.name = o.Pkg().Path(), o.Name()
	return d, true
}

// mentions is the graph of which declaration uses which.
type mentions struct {
	users     map[declaration][]declaration
	tests     map[declaration]string // with their directories
	methods   map[declaration]string // likewise
	calls     []runCall
	variables []declaration
}

// A runCall is a call of explore.Run in a test file.
type runCall struct {
	dir, at string
	within  []declaration
}

func newMentions(loaded []*packages.Package) *mentions {
	g := &mentions{users: make(map[declaration][]declaration), tests: make(map[declaration]string), methods: make(map[declaration]string)}
	for _, p := range loaded {
		for _, file := range p.Syntax {
			for _, decl := range file.Decls {
				if group, ok := decl.(*ast.GenDecl); ok {
					for _, spec := range group.Specs {
						g.add(p, spec)
					}
				} else {
					g.add(p, decl)
				}
			}
		}
	}
	return g
}

// add adds a function, or one specification of a type or of variables.
func (g *mentions) add(p *packages.Package, decl ast.Node) {
	var defined, used []declaration
	var calls []string
	for n := range ast.Preorder(decl) {
		switch n := n.(type) {
		case *ast.Ident:
			if d, ok := declarationOf(p.TypesInfo.Defs[n]); ok {
				defined = append(defined, d)
			}
			if d, ok := declarationOf(p.TypesInfo.Uses[n]); d.runsSpecs() {
				used = append(used, initOf(p.Dir))
			} else if ok {
				used = append(used, d)
			}
		case *ast.CallExpr:
			if d, _ := declarationOf(typeutil.Callee(p.TypesInfo, n)); d == exploreRun {
				at := p.Fset.Position(n.Lparen)
				calls = append(calls, fmt.Sprintf("%s:%d", filepath.Base(at.Filename), at.Line))
			}
		}
	}
	if _, ok := decl.(*ast.ValueSpec); ok {
		g.variables = append(g.variables, defined...)
	}
	file := filepath.Base(p.Fset.File(decl.Pos()).Name())
	if defined == nil {
		defined = []declaration{initOf(p.Dir), {pkg: p.Dir, name: file}}
	}
	for _, d := range used {
		g.users[d] = append(g.users[d], defined...)
	}
	if !strings.HasSuffix(file, "_test.go") {
		return
	}
	switch _, isFunc := decl.(*ast.FuncDecl); {
	case strings.HasPrefix(defined[0].method, "Test"):
		g.methods[defined[0]] = p.Dir
	case isFunc && defined[0].method == "" && strings.HasPrefix(defined[0].name, "Test") && defined[0].name != "TestMain":
		g.tests[defined[0]] = p.Dir
	}
	for _, at := range calls {
		g.calls = append(g.calls, runCall{p.Dir, at, defined})
	}
}

// reaching returns the targets, and each declaration that uses one, directly or indirectly. also returns what else a
// declaration may be reached through.
func (g *mentions) reaching(also func(declaration) []declaration, targets ...declaration) map[declaration]bool {
	found := make(map[declaration]bool)
	for queue := slices.Clone(targets); len(queue) > 0; queue = queue[1:] {
		if d := queue[0]; !found[d] {
			found[d] = true
			queue = append(append(queue, g.users[d]...), also(d)...)
		}
	}
	return found
}

// directly adds nothing to the uses of a declaration.
func directly(declaration) []declaration { return nil }

// bySuite adds the type of a method that a suite runs as a test.
func bySuite(d declaration) []declaration {
	if !strings.HasPrefix(d.method, "Test") {
		return nil
	}
	return []declaration{{pkg: d.pkg, name: d.name}}
}

// possibly adds the type of any method, and the variables in which initialization may have registered something: those that it
// uses itself, or through a function.
func (g *mentions) possibly(d declaration) (also []declaration) {
	if d.method != "" {
		return []declaration{{pkg: d.pkg, name: d.name}}
	}
	if d != initOf(d.pkg) || g.users[d] != nil { // Ginkgo has its own registry
		return nil
	}
	for _, v := range g.variables {
		if slices.ContainsFunc(g.users[v], func(user declaration) bool { return user == d || slices.Contains(g.users[user], d) }) {
			also = append(also, v)
		}
	}
	return also
}

// describe fills in the tests and the calls of the sources, which are keyed by their directories.
func (g *mentions) describe(sources map[string]*searchSource) {
	surely, direct := g.reaching(bySuite, exploreRun), g.reaching(directly, exploreRun)
	for d := range g.reaching(g.possibly, exploreRun) {
		if s := sources[g.tests[d]]; s != nil {
			s.tests[d.name] = surely[d]
		}
		if s := sources[d.pkg]; s != nil && d != initOf(s.dir) && g.users[initOf(s.dir)] != nil {
			s.specFiles = append(s.specFiles, d.name)
		}
	}
	for d, dir := range g.methods {
		if s := sources[dir]; s != nil {
			s.methods[d.method] = s.methods[d.method] || direct[d]
		}
	}
	for _, call := range g.calls {
		var tests []string
		for d := range g.reaching(g.possibly, call.within...) {
			if g.tests[d] == call.dir {
				tests = append(tests, d.name)
			}
		}
		slices.Sort(tests)
		if s := sources[call.dir]; s != nil {
			s.calls[call.at] = tests
		}
	}
}
