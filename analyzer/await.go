package analyzer

import (
	"go/ast"
	"go/types"
	"path"
	"slices"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/types/typeutil"

	"github.com/distkit/dist/internal/generator/vet"
)

// checkAwaits reports calls of Await whose result is dropped. That result is the function that waits.
func (c *callsPass) checkAwaits() {
	for _, f := range c.files {
		ast.PreorderStack(f.syntax, nil, func(n ast.Node, stack []ast.Node) bool {
			if call := droppedCall(n); call != nil && c.isAwait(call) {
				c.report(vet.Unawaited, call, c.awaitFix(call, stack), "%s does not wait: call the function that it returns", types.ExprString(call))
			}
			return true
		})
	}
}

// droppedCall returns the call whose result a statement drops, or nil.
func droppedCall(n ast.Node) (call *ast.CallExpr) {
	switch n := n.(type) {
	case *ast.ExprStmt:
		call, _ = ast.Unparen(n.X).(*ast.CallExpr)
	case *ast.DeferStmt:
		call = n.Call
	case *ast.GoStmt:
		call = n.Call
	case *ast.AssignStmt:
		if id, ok := n.Lhs[0].(*ast.Ident); ok && id.Name == "_" {
			call, _ = ast.Unparen(n.Rhs[0]).(*ast.CallExpr)
		}
	}
	return call
}

func (c *callsPass) isAwait(call *ast.CallExpr) bool {
	fn, ok := typeutil.Callee(c.pass.TypesInfo, call).(*types.Func)
	if !ok || fn.Name() != "Await" || fn.Pkg() == nil {
		return false
	}
	return isDistPath(path.Dir(fn.Pkg().Path())) && slices.Contains([]string{"history", "workload"}, fn.Pkg().Name())
}

// awaitFix suggests calling Await's result with a context from the parameters of the innermost enclosing function.
// An outer function's context may already be done, as a test's context is during its cleanups.
func (c *callsPass) awaitFix(call *ast.CallExpr, stack []ast.Node) []analysis.SuggestedFix {
	var params *ast.FieldList
	for _, n := range stack {
		switch n := n.(type) {
		case *ast.FuncDecl:
			params = n.Type.Params
		case *ast.FuncLit:
			params = n.Type.Params
		}
	}
	for _, field := range params.List {
		if len(field.Names) == 0 || field.Names[0].Name == "_" {
			continue
		}
		ctx := field.Names[0].Name
		switch t := c.pass.TypesInfo.TypeOf(field.Type); {
		case isNamed(t, "context", "Context"):
		case isTB(t), types.TypeString(t, (*types.Package).Name) == "*explore.T":
			ctx += ".Context()"
		default:
			continue
		}
		return []analysis.SuggestedFix{{Message: "call it", TextEdits: []analysis.TextEdit{{Pos: call.End(), End: call.End(), NewText: []byte("(" + ctx + ")")}}}}
	}
	return nil
}
