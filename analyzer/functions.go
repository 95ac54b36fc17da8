package analyzer

import (
	"cmp"
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/generator/vet"
)

// valueOf returns the node function that id names, if the bootstrap can name
// it too.
func (s *source) valueOf(id *ast.Ident, obj *types.Func) (value, bool) {
	if obj.Signature().Recv() != nil {
		return value{}, false
	}
	v := value{id: id, obj: obj.Origin()}
	if obj.Signature().TypeParams() != nil || s.pass.TypesInfo.Instances[id].TypeArgs != nil {
		for t := range s.pass.TypesInfo.Instances[id].TypeArgs.Types() {
			if hasTypeParam(t) {
				return value{}, false // as many instances as the generic function around it
			}
			v.typeArgs = append(v.typeArgs, t)
		}
	}
	return v, true
}

// findFunctions collects the node functions that the bootstrap has to name.
func (p *planPass) findFunctions() {
	// Functions of the form of Serve are common, so they count only where they may get to a node.
	named := slices.Clone(p.values)
	if !p.servesAny() {
		named = slices.DeleteFunc(named, func(v value) bool {
			return isServable(p.typeOf(v.id)) && !slices.ContainsFunc(p.uses, func(u use) bool { return u.arg != nil && calledIdent(u.arg) == v.id })
		})
	}
	skip := make(map[string]bool)   // registered by hand
	called := make(map[string]bool) // given to Call and the like
	for _, u := range p.uses {
		switch {
		case u.calls() || u.arg != nil:
			// In test files, values has it.
			if v, ok := p.exprValue(u.nodeFunc()); ok {
				f := vet.Function{Object: v.obj, TypeArgs: v.typeArgs}
				called[functionKey(&f)] = true
				if !u.file.test {
					named = append(named, v)
				}
			}
		case u.registers():
			if v, ok := p.exprValue(u.call.Args[0]); ok {
				f := vet.Function{Object: v.obj, TypeArgs: v.typeArgs}
				skip[functionKey(&f)] = true
			}
		}
	}
	// The first to name a function decides in which builds it is registered: that
	// is in all of them, if any file that all have is among those.
	guarded := func(v value) int { return min(len(p.constraintAt(v.id)), 1) }
	slices.SortStableFunc(named, func(a, b value) int {
		return cmp.Or(cmp.Compare(guarded(a), guarded(b)), cmp.Compare(p.order(a.id), p.order(b.id)))
	})
	for _, v := range named {
		own := v.obj.Pkg() == p.pass.Pkg
		f := vet.Function{Object: v.obj, TypeArgs: v.typeArgs, Pos: v.id.Pos()}
		f.Called = called[functionKey(&f)]
		if skip[functionKey(&f)] || !own && (!v.obj.Exported() || p.pass.ImportObjectFact(v.obj, new(isRegistered))) {
			continue
		}
		skip[functionKey(&f)] = true
		if own {
			if file := p.fileOf(v.obj.Pos()); file != nil {
				f.Constraint = file.constraint
			}
		}
		if f.Constraint == "" && (!own || len(v.typeArgs) > 0) {
			// Other builds may have neither its package nor the types.
			f.Constraint = p.constraintAt(v.id)
		}
		p.result.Functions = append(p.result.Functions, f)
	}
	slices.SortStableFunc(p.result.Functions, func(a, b vet.Function) int {
		return cmp.Or(
			cmp.Compare(p.declared(a), p.declared(b)),
			strings.Compare(functionKey(&a), functionKey(&b)),
		)
	})
}

// servesAny reports whether the package gives Serve or Do a function that it does not name there, as a
// helper or a table of cases does, or calls a helper of another package that does.
func (p *planPass) servesAny() bool {
	return slices.ContainsFunc(p.uses, p.servesValue) || slices.ContainsFunc(p.funcs, p.callsServer)
}

func (p *planPass) servesValue(u use) bool {
	return u.arg != nil && !sweepsDisk(u.name) && p.plainFunc(u.arg) == nil
}

func (p *planPass) callsServer(fn *function) bool {
	return slices.ContainsFunc(fn.edges, func(e edge) bool {
		return e.callee != nil && e.callee.Pkg() != p.pass.Pkg && p.pass.ImportObjectFact(e.callee, new(servesValues))
	})
}

// constraintAt is the constraint of the file that n is in.
func (p *planPass) constraintAt(n ast.Node) string {
	if f := p.fileOf(n.Pos()); f != nil {
		return f.constraint
	}
	return ""
}

func (s *source) exprValue(x ast.Expr) (value, bool) {
	obj := s.plainFunc(x)
	if obj == nil {
		return value{}, false
	}
	return s.valueOf(calledIdent(x), obj)
}

// order is the place of id in source order: by file, then by offset.
func (p *planPass) order(n ast.Node) int64 {
	for i, f := range p.files {
		if f.syntax.FileStart <= n.Pos() && n.Pos() < f.syntax.FileEnd {
			return int64(i)<<40 | int64(n.Pos()-f.syntax.FileStart)
		}
	}
	return 1 << 62
}

// declared is the place of f's declaration in source order; other packages'
// come last.
func (p *planPass) declared(f vet.Function) int64 {
	if fn := p.byObj[f.Object]; fn != nil {
		return p.order(fn.decl)
	}
	return 1 << 62
}

// A value is a node function as the tests name it.
type value struct {
	id       *ast.Ident
	obj      *types.Func
	typeArgs []types.Type
}
