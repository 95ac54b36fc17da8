package analyzer

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/generator/vet"
)

// exploreName returns the name of a function or method of package explore: "Run", "Faults"; "" for any other.
func exploreName(fn *types.Func) string {
	if fn == nil || fn.Pkg() == nil {
		return ""
	}
	if path, ok := strings.CutSuffix(fn.Pkg().Path(), "/explore"); !ok || !isDistPath(path) {
		return ""
	}
	return fn.Name()
}

// harmless lists the methods of the enclosing test that a trial may call.
var harmless = []string{"Name", "Log", "Logf", "Output", "Deadline"}

// checkTrial reports uses of the enclosing test, or of its cluster, in a function literal that is passed to explore.Run.
func (c *callsPass) checkTrial(call *ast.CallExpr) {
	if exploreName(c.plainFunc(call.Fun)) != "Run" || len(call.Args) < 2 {
		return
	}
	body, ok := ast.Unparen(call.Args[1]).(*ast.FuncLit)
	if !ok {
		return
	}
	outer := func(x ast.Expr) *types.Var {
		id, _ := ast.Unparen(x).(*ast.Ident)
		if v, ok := c.pass.TypesInfo.Uses[id].(*types.Var); ok && !v.IsField() && (v.Pos() < body.Pos() || v.Pos() > body.End()) {
			return v
		}
		return nil
	}
	ast.Inspect(body.Body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			return c.tbOf(n.X) == nil || !slices.Contains(harmless, n.Sel.Name)
		case *ast.Ident:
			if v := outer(n); v != nil && isTB(v.Type()) {
				c.report(vet.OutsideTrial, n, nil, "%s is the enclosing test, not the trial: use the *explore.T", n.Name)
			}
		case *ast.CallExpr:
			fn, _ := c.pass.TypesInfo.Uses[calledIdent(n.Fun)].(*types.Func)
			if exploreName(fn) == "Faults" && len(n.Args) > 0 && outer(n.Args[0]) != nil {
				c.report(vet.OutsideTrial, n.Args[0], nil, "%s is shared by all trials: declare it inside the trial, by calling dist.Require with the *explore.T", types.ExprString(n.Args[0]))
			}
		}
		return true
	})
}
