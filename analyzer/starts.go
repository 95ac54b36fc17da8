package analyzer

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/types/typeutil"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/generator/vet"
)

// checkStart reports the options of a call of Start that describe a cluster.
func (p *planPass) checkStart(call *ast.CallExpr) {
	for _, arg := range call.Args {
		option, ok := ast.Unparen(arg).(*ast.CallExpr)
		if !ok {
			continue
		}
		if _, isWord := needs.Lookup(strings.ToLower(p.distFunc(option))); isWord {
			p.reportOnce(vet.BadOption, arg, "dist.%s describes a cluster: put it into the directive; Start takes Args, Env and NoWait", p.distFunc(option))
		}
	}
}

// checkSharedFaults reports the first fault in the body of a test whose cluster is shared. It leaves out those whose error the test
// looks at, if the test calls Try: they are meant to fail.
func (p *planPass) checkSharedFaults(test *function) {
	tries := false
	var faults []*ast.CallExpr
	unchecked := make(map[ast.Expr]bool)
	for n := range ast.Preorder(test.decl) {
		switch n := n.(type) {
		case *ast.ExprStmt:
			unchecked[n.X] = true
		case *ast.CallExpr:
			fn, _ := typeutil.Callee(p.pass.TypesInfo, n).(*types.Func)
			name := heldMethod(fn)
			tries = tries || name == "Node.Try" || name == "Cluster.Try"
			if slices.ContainsFunc(fault.Kinds, func(k fault.Kind) bool { return k.Hits != "" && slices.Contains(k.Methods, name) }) {
				faults = append(faults, n)
			}
		}
	}
	if i := slices.IndexFunc(faults, func(call *ast.CallExpr) bool { return !tries || unchecked[call] }); i >= 0 {
		p.report(vet.SharedFault, faults[i], nil, "%s injects a fault, but other tests use its cluster: remove shared, or give the test a directive of its own", test.decl.Name.Name)
	}
}
