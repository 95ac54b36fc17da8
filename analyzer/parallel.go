package analyzer

import (
	"fmt"
	"go/ast"
	"go/types"
	"reflect"
	"slices"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/types/typeutil"
)

// parallelAnalyzer finds the fixtures that call t.Parallel. It is separate from planAnalyzer, which skips
// the packages that do not use dist.
var parallelAnalyzer = &analysis.Analyzer{
	Name:       "distparallel",
	Doc:        "find the functions that call t.Parallel for their caller",
	Run:        runParallel,
	ResultType: reflect.TypeFor[*parallelPass](),
	FactTypes:  []analysis.Fact{new(callsParallel)},
}

// callsParallel is the fact that a function calls Parallel on a parameter, whatever its other arguments are.
type callsParallel struct{ Param int }

func (*callsParallel) AFact()           {}
func (f *callsParallel) String() string { return fmt.Sprintf("parallel(%d)", f.Param) }

// A parallelPass is one run of parallelAnalyzer.
type parallelPass struct {
	pass    *analysis.Pass
	pending map[*types.Func]*ast.BlockStmt // the functions that have not been examined yet
}

func runParallel(pass *analysis.Pass) (any, error) {
	p := &parallelPass{pass: pass, pending: make(map[*types.Func]*ast.BlockStmt)}
	var funcs []*types.Func
	for _, f := range pass.Files {
		for _, decl := range f.Decls {
			decl, ok := decl.(*ast.FuncDecl)
			if !ok || decl.Body == nil {
				continue
			}
			if fn, ok := pass.TypesInfo.Defs[decl.Name].(*types.Func); ok {
				funcs = append(funcs, fn)
				p.pending[fn] = decl.Body
			}
		}
	}
	for _, fn := range funcs {
		p.examine(fn)
	}
	return p, nil
}

// examine exports the fact of a pending function, if it has one.
func (p *parallelPass) examine(fn *types.Func) {
	body := p.pending[fn]
	if body == nil {
		return
	}
	delete(p.pending, fn)
	params := slices.Collect(fn.Signature().Params().Variables())
	if !slices.ContainsFunc(params, func(v *types.Var) bool { return isTB(v.Type()) }) {
		return
	}
	mayHaveReturned := false
	ast.Inspect(body, func(n ast.Node) bool {
		if _, isLiteral := n.(*ast.FuncLit); isLiteral || mayHaveReturned {
			return false
		}
		if p.mayDependOnArguments(n) {
			mayHaveReturned = containsReturn(n)
			return false
		}
		if call, ok := n.(*ast.CallExpr); ok {
			t, _ := p.pausedBy(call)
			if i := slices.Index(params, t); i >= 0 {
				p.pass.ExportObjectFact(fn, &callsParallel{i})
			}
		}
		return true
	})
}

// mayDependOnArguments reports whether n is a branch that a caller may control, as in "if options.Parallel".
func (p *parallelPass) mayDependOnArguments(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.SwitchStmt, *ast.TypeSwitchStmt, *ast.SelectStmt, *ast.ForStmt, *ast.RangeStmt:
		return true
	case *ast.IfStmt:
		for part := range ast.Preorder(n.Cond) {
			if v := p.variable(part); v != nil && v.Kind() != types.PackageVar {
				return true
			}
		}
	}
	return false
}

func containsReturn(n ast.Node) bool {
	for part := range ast.Preorder(n) {
		if _, ok := part.(*ast.ReturnStmt); ok {
			return true
		}
	}
	return false
}

// variable returns the variable that n names, or nil.
func (p *parallelPass) variable(n ast.Node) *types.Var {
	id, _ := n.(*ast.Ident)
	v, _ := p.pass.TypesInfo.Uses[id].(*types.Var)
	return v
}

// pausedBy returns the variable whose Parallel method a call reaches, or nil. fixture is nil for a direct call.
func (p *parallelPass) pausedBy(call *ast.CallExpr) (t *types.Var, fixture *types.Func) {
	sel, _ := ast.Unparen(call.Fun).(*ast.SelectorExpr)
	if sel != nil && sel.Sel.Name == "Parallel" {
		if t := p.variable(ast.Unparen(sel.X)); t != nil && isTB(t.Type()) {
			return t, nil
		}
	}
	fixture = typeutil.StaticCallee(p.pass.TypesInfo, call)
	if fixture == nil {
		return nil, nil
	}
	fixture = fixture.Origin()
	p.examine(fixture)
	args := call.Args
	if s := p.pass.TypesInfo.Selections[sel]; s != nil && s.Kind() == types.MethodExpr {
		args = args[1:] // without the receiver
	}
	var fact callsParallel
	if !p.pass.ImportObjectFact(fixture, &fact) || fact.Param >= len(args) {
		return nil, nil
	}
	return p.variable(ast.Unparen(args[fact.Param])), fixture
}
