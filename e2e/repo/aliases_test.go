package repo_test

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// listed matches a line of a comment's code block that declares a method or a field.
var listed = regexp.MustCompile(`(?m)^\t([A-Z]\w*)[( ]`)

// go doc shows neither the methods nor the fields of an alias, so its comment has to list them.
func TestAliasesListTheirMembers(t *testing.T) {
	aliases := 0
	for _, dir := range []string{".", "explore", "history", "nemesis", "workload"} {
		for name, typ := range exportedTypes(t, dir) {
			if !typ.spec.Assign.IsValid() {
				continue
			}
			aliases++
			var got []string
			for _, m := range listed.FindAllStringSubmatch(typ.Doc, -1) {
				got = append(got, m[1])
			}
			slices.Sort(got)
			if want := members(t, typ); !slices.Equal(got, want) {
				t.Errorf("%s: the comment of alias %s lists %v, want %v", dir, name, got, want)
			}
		}
	}
	if aliases == 0 {
		t.Error("found no aliases, not even dist.Local")
	}
}

// A documentedType is a type as go doc sees it.
type documentedType struct {
	*doc.Type
	spec    *ast.TypeSpec
	imports []string // of its package
}

func exportedTypes(t *testing.T, dir string) map[string]documentedType {
	fset := token.NewFileSet()
	var files []*ast.File
	for _, f := range sources(t) {
		if path.Dir(f.name) != dir {
			continue
		}
		commented, err := parser.ParseFile(fset, path.Join(root, f.name), nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, commented)
	}
	pkg, err := doc.NewFromFiles(fset, files, path.Join(module, dir))
	if err != nil {
		t.Fatal(err)
	}
	types := make(map[string]documentedType)
	for _, typ := range pkg.Types {
		types[typ.Name] = documentedType{typ, typ.Decl.Specs[0].(*ast.TypeSpec), pkg.Imports}
	}
	return types
}

// members follows aliases, and returns the sorted names of a type's exported methods and fields.
// It omits the methods that only the standard library calls.
func members(t *testing.T, typ documentedType) (names []string) {
	if typ.spec.Assign.IsValid() {
		if target, ok := typ.spec.Type.(*ast.SelectorExpr); ok {
			for _, imported := range typ.imports {
				if dir, ours := strings.CutPrefix(imported, module); ours && path.Base(dir) == target.X.(*ast.Ident).Name {
					return members(t, exportedTypes(t, dir)[target.Sel.Name])
				}
			}
		}
		t.Fatalf("cannot follow alias %s: it does not name a type in another package of this module", typ.Name)
	}
	for _, m := range typ.Methods {
		if !slices.Contains([]string{"Error", "Is", "String", "Unwrap"}, m.Name) {
			names = append(names, m.Name)
		}
	}
	if s, ok := typ.spec.Type.(*ast.StructType); ok {
		for _, field := range s.Fields.List {
			for _, name := range field.Names {
				names = append(names, name.Name)
			}
		}
	}
	slices.Sort(names)
	return names
}
