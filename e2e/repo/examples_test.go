package repo_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestEntryPointsHaveExamples fails unless each entry point has an Example, and a test that calls it. An Example that
// needs a cluster has no output to check, so go test would only compile it.
func TestEntryPointsHaveExamples(t *testing.T) {
	t.Chdir(root)
	// The values are the entry points that takesTest does not find.
	for pkg, names := range map[string][]string{"explore": {"Action"}, "workload": nil, "stub": nil} {
		api, tests := parseFuncs(t, pkg)
		for name, fn := range api {
			if fn.Name.IsExported() && takesTest(fn) {
				names = append(names, name)
			}
		}
		if names == nil {
			t.Errorf("found no entry point in %s", pkg)
		}
		for _, name := range names {
			example, test := tests["Example"+name], tests["TestExample"+name]
			switch {
			case !callsFunc(example, pkg+"."+name):
				t.Errorf("%s.%s needs an Example%[2]s that calls it", pkg, name)
			case !callsFunc(test, "Example"+name):
				t.Errorf("%s: Example%s never runs: call it from TestExample%[2]s", pkg, name)
			case !slices.Equal(directivesIn(example.Doc), directivesIn(test.Doc)):
				t.Errorf("%s: Example%s shows the directives %q, but runs with %q", pkg, name, directivesIn(example.Doc), directivesIn(test.Doc))
			}
		}
	}
}

// parseFuncs returns the functions of a package, and those of its test files, by name.
func parseFuncs(t *testing.T, dir string) (api, tests map[string]*ast.FuncDecl) {
	t.Helper()
	api, tests = make(map[string]*ast.FuncDecl), make(map[string]*ast.FuncDecl)
	files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, file := range files {
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		funcs := api
		if strings.HasSuffix(file, "_test.go") {
			funcs = tests
		}
		for _, d := range f.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv == nil {
				funcs[fn.Name.Name] = fn
			}
		}
	}
	return api, tests
}

// takesTest reports whether a function has a parameter of a type from package testing.
func takesTest(fn *ast.FuncDecl) bool {
	return slices.ContainsFunc(fn.Type.Params.List, func(param *ast.Field) bool {
		return strings.Contains(types.ExprString(param.Type), "testing.")
	})
}

// callsFunc reports whether fn, which may be nil, has a call of callee.
func callsFunc(fn *ast.FuncDecl, callee string) bool {
	if fn == nil {
		return false
	}
	for n := range ast.Preorder(fn) {
		if call, ok := n.(*ast.CallExpr); ok && types.ExprString(call.Fun) == callee {
			return true
		}
	}
	return false
}

// directivesIn returns the directives that a comment has or quotes.
func directivesIn(doc *ast.CommentGroup) (directives []string) {
	if doc == nil {
		return nil
	}
	for _, c := range doc.List {
		if _, words, ok := strings.Cut(c.Text, "//dist:"); ok {
			directives = append(directives, words)
		}
	}
	return directives
}
