package distkit

import (
	"context"
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

const explorePath = "github.com/distkit/dist/explore"

// findSearchTests returns, by directory, the tests that may reach explore.Run: through functions, through variables
// such as tables, or through a type with such a method, as in a suite.
func findSearchTests(ctx context.Context, patterns []string) (map[string][]string, error) {
	// Only packages that import explore, directly or indirectly, are worth type-checking from source.
	cfg := &packages.Config{Context: ctx, Tests: true, Mode: packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps}
	roots, err := packages.Load(cfg, patterns...)
	if err != nil {
		return nil, err
	}
	var users []string
	leads, named := make(map[*packages.Package]bool), make(map[string]bool)
	for p := range packages.Postorder(roots) {
		if p.Errors != nil {
			return nil, fmt.Errorf("load %s: %v", p.ID, p.Errors[0])
		}
		for _, imported := range p.Imports {
			leads[p] = leads[p] || leads[imported] || imported.PkgPath == explorePath
		}
		if leads[p] && !strings.HasSuffix(p.ID, ".test") {
			users = append(users, strings.TrimSuffix(p.PkgPath, "_test"))
			named[p.Dir] = named[p.Dir] || slices.Contains(roots, p)
		}
	}
	if users == nil {
		return nil, nil
	}
	cfg.Mode = packages.LoadSyntax
	loaded, err := packages.Load(cfg, users...)
	if err != nil {
		return nil, err
	}

	g := make(mentions)
	for _, p := range loaded {
		if p.Errors != nil {
			return nil, fmt.Errorf("load %s: %v", p.ID, p.Errors[0])
		}
		g.addPackage(p)
	}
	reaches := make(map[declaration]bool)
	g.mark(declaration{explorePath, "Run"}, reaches)
	tests := make(map[string][]string)
	for _, p := range loaded {
		for _, name := range p.Types.Scope().Names() {
			if named[p.Dir] && strings.HasPrefix(name, "Test") && reaches[declaration{p.PkgPath, name}] {
				tests[p.Dir] = append(tests[p.Dir], name)
			}
		}
	}
	return tests, nil
}

// A declaration identifies a package-level declaration. A type's declaration also stands for its methods.
type declaration struct{ pkg, name string }

func declarationOf(o types.Object) (d declaration, ok bool) {
	if f, isFunc := o.(*types.Func); isFunc && f.Signature().Recv() != nil {
		receiver := f.Signature().Recv().Type()
		if pointer, isPointer := receiver.(*types.Pointer); isPointer {
			receiver = pointer.Elem()
		}
		if named, isNamed := types.Unalias(receiver).(*types.Named); isNamed {
			o = named.Obj()
		}
	}
	if o == nil || o.Pkg() == nil || o.Parent() != o.Pkg().Scope() {
		return d, false
	}
	return declaration{o.Pkg().Path(), o.Name()}, true
}

// mentions maps each declaration to the declarations that use it.
type mentions map[declaration][]declaration

func (g mentions) addPackage(p *packages.Package) {
	for _, file := range p.Syntax {
		for _, decl := range file.Decls {
			var defined, used []declaration
			for n := range ast.Preorder(decl) {
				id, _ := n.(*ast.Ident)
				if d, ok := declarationOf(p.TypesInfo.Defs[id]); ok {
					defined = append(defined, d)
				}
				if d, ok := declarationOf(p.TypesInfo.Uses[id]); ok {
					used = append(used, d)
				}
			}
			for _, d := range used {
				g[d] = append(g[d], defined...)
			}
		}
	}
}

// mark adds to reaches every declaration that uses d, directly or indirectly.
func (g mentions) mark(d declaration, reaches map[declaration]bool) {
	for _, user := range g[d] {
		if !reaches[user] {
			reaches[user] = true
			g.mark(user, reaches)
		}
	}
}
