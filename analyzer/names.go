package analyzer

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"strconv"
	"strings"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/types/typeutil"
)

// distPath is the import path of the package that test authors use.
const distPath = "github.com/distkit/dist"

func isDistPath(path string) bool {
	return path == distPath || strings.HasSuffix(path, "/vendor/"+distPath)
}

// distFunc returns the name of the function of package dist that call calls;
// "" if it calls none.
func (s *source) distFunc(call *ast.CallExpr) string {
	fn, ok := typeutil.Callee(s.pass.TypesInfo, call).(*types.Func)
	if !ok || fn.Pkg() == nil || !isDistPath(fn.Pkg().Path()) || fn.Signature().Recv() != nil {
		return ""
	}
	return fn.Name()
}

// plainFunc returns the package-level function that x names, nil if x is
// anything else.
func (s *source) plainFunc(x ast.Expr) *types.Func {
	id := calledIdent(x)
	if id == nil {
		return nil
	}
	obj, ok := s.pass.TypesInfo.Uses[id].(*types.Func)
	if !ok || obj.Pkg() == nil || obj.Signature().Recv() != nil {
		return nil
	}
	return obj
}

// calledIdent returns the name that a call goes by: f, p.f, x.f, f[int].
func calledIdent(fun ast.Expr) *ast.Ident {
	switch x := ast.Unparen(fun).(type) {
	case *ast.Ident:
		return x
	case *ast.SelectorExpr:
		return x.Sel
	case *ast.IndexExpr:
		return calledIdent(x.X)
	case *ast.IndexListExpr:
		return calledIdent(x.X)
	}
	return nil
}

// typeOf is the type of a function's name where it stands: of a generic one,
// the instance's.
func (s *source) typeOf(id *ast.Ident) types.Type {
	if inst, ok := s.pass.TypesInfo.Instances[id]; ok {
		return inst.Type
	}
	return s.pass.TypesInfo.TypeOf(id)
}

// tbOf returns the variable x names, if it is of a type of package testing.
func (s *source) tbOf(x ast.Expr) types.Object {
	if id, ok := ast.Unparen(x).(*ast.Ident); ok {
		if obj := s.pass.TypesInfo.Uses[id]; obj != nil && isTB(obj.Type()) {
			return obj
		}
	}
	return nil
}

// isTB reports whether t is testing.TB or one of the types behind it.
func isTB(t types.Type) bool {
	if p, ok := types.Unalias(t).(*types.Pointer); ok {
		t = p.Elem()
	}
	for _, name := range []string{"T", "B", "F", "TB"} {
		if isNamed(t, "testing", name) {
			return true
		}
	}
	return false
}

// isHeld reports whether values of type t end with the test: clusters and
// nodes, and slices of them.
func isHeld(t types.Type) bool {
	switch u := types.Unalias(t).(type) {
	case *types.Slice:
		return isHeld(u.Elem())
	case *types.Pointer:
		named, ok := types.Unalias(u.Elem()).(*types.Named)
		return ok && named.Obj().Pkg() != nil && isDistPath(named.Obj().Pkg().Path()) &&
			(named.Obj().Name() == "Cluster" || named.Obj().Name() == "Node")
	}
	return false
}

func isNamed(t types.Type, pkg, name string) bool {
	named, ok := types.Unalias(t).(*types.Named)
	return ok && named.Obj().Name() == name && named.Obj().Pkg() != nil && named.Obj().Pkg().Path() == pkg
}

// isNodeFunc reports whether t is func(context.Context, In) (Out, error).
func isNodeFunc(t types.Type) bool {
	if t == nil {
		return false
	}
	sig, ok := t.Underlying().(*types.Signature)
	if !ok || sig.Variadic() || sig.Recv() != nil || sig.Params().Len() != 2 || sig.Results().Len() != 2 {
		return false
	}
	return isNamed(sig.Params().At(0).Type(), "context", "Context") &&
		types.Identical(sig.Results().At(1).Type(), types.Universe.Lookup("error").Type())
}

// isServable reports whether t is func(context.Context) error or func(context.Context, In) error.
func isServable(t types.Type) bool {
	if t == nil {
		return false
	}
	sig, ok := t.Underlying().(*types.Signature)
	if !ok || sig.Variadic() || sig.Recv() != nil || sig.Params().Len() < 1 || sig.Params().Len() > 2 || sig.Results().Len() != 1 {
		return false
	}
	return isNamed(sig.Params().At(0).Type(), "context", "Context") &&
		types.Identical(sig.Results().At(0).Type(), types.Universe.Lookup("error").Type())
}

// hasTypeParam reports whether t depends on a type parameter.
func hasTypeParam(t types.Type) bool {
	switch t := types.Unalias(t).(type) {
	case *types.TypeParam:
		return true
	case *types.Named:
		for arg := range t.TypeArgs().Types() {
			if hasTypeParam(arg) {
				return true
			}
		}
	case interface{ Elem() types.Type }: // pointer, slice, array, channel, map
		if m, ok := t.(*types.Map); ok && hasTypeParam(m.Key()) {
			return true
		}
		return hasTypeParam(t.Elem())
	case *types.Struct:
		for f := range t.Fields() {
			if hasTypeParam(f.Type()) {
				return true
			}
		}
	case *types.Signature:
		for _, tuple := range []*types.Tuple{t.Params(), t.Results()} {
			for v := range tuple.Variables() {
				if hasTypeParam(v.Type()) {
					return true
				}
			}
		}
	}
	return false
}

func intOf(v constant.Value) (int, bool) {
	if v == nil || v.Kind() != constant.Int {
		return 0, false
	}
	n, exact := constant.Int64Val(v)
	return int(n), exact
}

func stringOf(v constant.Value) (string, bool) {
	if v == nil || v.Kind() != constant.String {
		return "", false
	}
	return constant.StringVal(v), true
}

// importDist returns how f qualifies the names of package dist, and the edits
// that make it do so.
func (s *source) importDist(f *file) (qualifier string, edits []analysis.TextEdit, ok bool) {
	var last *ast.ImportSpec
	for _, spec := range f.syntax.Imports {
		last = spec
		path, err := strconv.Unquote(spec.Path.Value)
		if err != nil || !isDistPath(path) {
			continue
		}
		switch {
		case spec.Name == nil:
			return "dist.", nil, true
		case spec.Name.Name == ".":
			return "", nil, true
		case spec.Name.Name != "_":
			return spec.Name.Name + ".", nil, true
		}
	}
	if s.pass.Pkg.Scope().Lookup("dist") != nil || s.pass.TypesInfo.Scopes[f.syntax].Lookup("dist") != nil {
		return "", nil, false
	}
	insert := func(pos token.Pos, text string) (string, []analysis.TextEdit, bool) {
		return "dist.", []analysis.TextEdit{{Pos: pos, End: pos, NewText: []byte(text)}}, true
	}
	if last == nil {
		return insert(f.syntax.Name.End(), "\n\nimport "+strconv.Quote(distPath))
	}
	for _, decl := range f.syntax.Decls {
		if decl, ok := decl.(*ast.GenDecl); ok && decl.Tok == token.IMPORT && decl.Pos() <= last.Pos() && last.Pos() < decl.End() {
			if decl.Rparen.IsValid() {
				return insert(last.End(), "\n\n\t"+strconv.Quote(distPath))
			}
			return insert(decl.End(), "\nimport "+strconv.Quote(distPath))
		}
	}
	return "", nil, false
}
