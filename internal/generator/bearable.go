package generator

import (
	"bytes"
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/tools/go/ast/astutil"
	"golang.org/x/tools/go/packages"
)

// A mock that is older than its interface keeps a package from compiling, and go generate, which
// would regenerate the mock, abandons a package at the first command that fails. So distgen
// tolerates errors that are unrelated to package dist, and leaves it to go test to report them.

// bearable reports whether the tests' requirements can be determined despite the errors in p.
// helpers are the packages through which tests reach package dist.
func bearable(p *packages.Package, helpers []string) bool {
	if p.Types == nil || len(p.Syntax) == 0 {
		return false
	}
	needed := func(path string) bool {
		return path == distPath || strings.HasPrefix(path, distPath+"/") || slices.Contains(helpers, path)
	}
	b := &bearing{p: p, needed: needed}
	for _, e := range p.Errors {
		switch e.Kind {
		case packages.TypeError: // see below
		case packages.ListError:
			if !strings.HasPrefix(e.Msg, "# ") && !b.isImport(e.Pos) {
				return false
			}
		default:
			return false
		}
	}
	for _, e := range p.TypeErrors {
		if b.concernsDist(e.Pos) {
			return false
		}
	}
	sound := true
	packages.Visit([]*packages.Package{p}, nil, func(dep *packages.Package) {
		if dep != p && len(dep.Errors) > 0 && needed(dep.PkgPath) {
			sound = false
		}
	})
	return sound && b.understood()
}

// A bearing holds the state of one call to bearable.
type bearing struct {
	p      *packages.Package
	needed func(path string) bool
}

// isImport reports whether pos, in the go command's format, is the position of an import that the
// analysis does not need.
func (b *bearing) isImport(pos string) bool {
	at := position("", pos)
	for _, f := range b.p.Syntax {
		for _, spec := range f.Imports {
			is := b.p.Fset.Position(spec.Path.Pos())
			if is.Line == at.Line && strings.HasSuffix(is.Filename, at.Filename) {
				return !b.importsNeeded(spec)
			}
		}
	}
	return false
}

func (b *bearing) importsNeeded(spec *ast.ImportSpec) bool {
	path, err := strconv.Unquote(spec.Path.Value)
	return err != nil || b.needed(path)
}

// concernsDist reports whether an error at pos is in an import that the analysis needs, or inside a
// use of package dist, including the arguments of a call.
func (b *bearing) concernsDist(pos token.Pos) bool {
	for _, f := range b.p.Syntax {
		if pos < f.FileStart || f.FileEnd <= pos {
			continue
		}
		path, _ := astutil.PathEnclosingInterval(f, pos, pos)
		return slices.ContainsFunc(path, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ImportSpec:
				return b.importsNeeded(n)
			case *ast.CallExpr:
				return b.fromDist(n.Fun)
			case *ast.SelectorExpr:
				return b.fromDist(n)
			}
			return false
		})
	}
	return true // the position is not in any known file
}

// fromDist reports whether an expression refers to a name in package dist, even if that name does
// not exist.
func (b *bearing) fromDist(x ast.Expr) bool {
	switch x := ast.Unparen(x).(type) {
	case *ast.IndexExpr:
		return b.fromDist(x.X)
	case *ast.IndexListExpr:
		return b.fromDist(x.X)
	case *ast.Ident:
		obj := b.p.TypesInfo.Uses[x]
		if name, ok := obj.(*types.PkgName); ok {
			return name.Imported().Path() == distPath
		}
		return obj == nil && x.Name == "dist" || obj != nil && obj.Pkg() != nil && obj.Pkg().Path() == distPath
	case *ast.SelectorExpr:
		if id, ok := x.X.(*ast.Ident); ok && b.fromDist(id) {
			return true
		}
		return b.p.TypesInfo.Uses[x.Sel] != nil && b.fromDist(x.Sel)
	}
	return false
}

// understood reports whether every argument in a call to package dist has a valid type. A value
// from a missing package has no type, but causes no error of its own.
func (b *bearing) understood() bool {
	ok := true
	for _, f := range b.p.Syntax {
		ast.Inspect(f, func(n ast.Node) bool {
			if call, is := n.(*ast.CallExpr); is && b.fromDist(call.Fun) {
				for _, arg := range call.Args {
					ok = ok && valid(b.p.TypesInfo.TypeOf(arg))
				}
			}
			return ok
		})
	}
	return ok
}

// valid reports whether t is a valid type, including the parameters and results of a function type.
func valid(t types.Type) bool {
	switch t := t.(type) {
	case nil:
		return false
	case *types.Basic:
		return t.Kind() != types.Invalid
	case *types.Pointer:
		return valid(t.Elem())
	case *types.Slice:
		return valid(t.Elem())
	case *types.Tuple:
		for v := range t.Variables() {
			if !valid(v.Type()) {
				return false
			}
		}
	case *types.Signature:
		return valid(t.Params()) && valid(t.Results())
	}
	return true
}

var plannedRE = regexp.MustCompile(`\{\s*Name:\s*"(\w+)"`)

// loses reports whether a bootstrap would be deleted, or a test that still exists would no longer
// be planned. Such a test may reach package dist through code that an error hides.
func (u *unit) loses(out *Package) bool {
	for i := range out.Files {
		if out.Files[i].New == nil {
			return true
		}
		for _, m := range plannedRE.FindAllSubmatch(out.Files[i].Old, -1) {
			name := string(m[1])
			if slices.ContainsFunc(out.Tests, func(t Test) bool { return t.Name == name }) || bytes.Contains(out.Files[i].New, m[0]) {
				continue
			}
			for _, p := range []*packages.Package{u.pkg, u.external} {
				if p != nil && p.Types.Scope().Lookup(name) != nil {
					return true
				}
			}
		}
	}
	return false
}
