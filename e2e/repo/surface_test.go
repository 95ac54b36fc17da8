package repo_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Whatever can be imported will be, so only these packages can.
func TestImportablePackages(t *testing.T) {
	want := []string{
		".", "explore", "history", "nemesis", "stub", "workload", // for tests
		"analyzer", "analyzer/golangci", // for linters
		"disk", "requirement", "runtime", // for bootstraps
		"runtime/diagnostics", "runtime/manager",
	}
	var got []string
	for _, f := range sources(t) { // whatever their build constraints are
		dir := path.Dir(f.name)
		if f.Name.Name != "main" && !slices.Contains(strings.Split(dir, "/"), "internal") && isInMainModule(dir) {
			got = append(got, dir)
		}
	}
	slices.Sort(want)
	slices.Sort(got)
	if got = slices.Compact(got); !slices.Equal(got, want) {
		t.Errorf("the importable packages are\n%q, want\n%q: put new ones under internal", got, want)
	}
}

func isInMainModule(dir string) bool {
	for ; dir != "."; dir = path.Dir(dir) {
		if _, err := os.Stat(path.Join(root, dir, "go.mod")); err == nil {
			return false
		}
	}
	return true
}

// The packages for linters and bootstraps export nothing for dist's own use. The methods of Local
// and LocalGroup belong to the API of package dist.
func TestExportsOfBootstrapPackages(t *testing.T) {
	for dir, want := range map[string][]string{
		"analyzer":    {"Analyzer"},
		"disk":        nil,
		"requirement": {"Group", "Plan", "Requirement", "Test"},
		"runtime":     {"Func", "Load", "Local", "LocalGroup"},
	} {
		var got []string
		for _, f := range sources(t) {
			if path.Dir(f.name) == dir {
				got = append(got, f.exports(dir != "runtime")...)
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s exports %q, want %q", dir, got, want)
		}
	}
}

// exports returns the exported names that f declares at its top level, with those of methods or without.
func (f file) exports(withMethods bool) []string {
	names := declaredNames(f.File)
	for _, decl := range f.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok && (fn.Recv == nil || withMethods && isExportedType(fn.Recv.List[0].Type)) {
			names = append(names, fn.Name.Name)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return !token.IsExported(name) })
}

func isExportedType(receiver ast.Expr) bool {
	return token.IsExported(strings.TrimPrefix(types.ExprString(receiver), "*"))
}

// declaredNames returns the names of a file's types, variables and constants.
func declaredNames(f *ast.File) (names []string) {
	for _, decl := range f.Decls {
		general, ok := decl.(*ast.GenDecl)
		if !ok {
			continue
		}
		for _, spec := range general.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				for _, name := range spec.Names {
					names = append(names, name.Name)
				}
			}
		}
	}
	return names
}

// What is no longer wanted is deleted, with an upgrade step in CHANGELOG.md.
func TestNothingIsDeprecated(t *testing.T) {
	marker := regexp.MustCompile(`(?m)^Deprecated: `)
	for _, f := range sourcesAndTests(t) {
		for _, comment := range f.Comments {
			if marker.MatchString(comment.Text()) && !ast.IsGenerated(f.File) {
				t.Errorf("%s marks a name as deprecated: delete the name", f.name)
			}
		}
	}
}
