package analyzer

import (
	"go/ast"
	"go/types"
)

// A use is a call of a function of package dist, or one node function in a call of explore.Crashes.
type use struct {
	name string // "Call", "Register", ...
	call *ast.CallExpr
	file *file
	fn   *function // around it; nil in a variable's initializer
	arg  ast.Expr  // for Crashes: fill or verify
}

// callee names the function, for findings.
func (u *use) callee() string {
	if u.arg != nil {
		return "explore." + u.name
	}
	return "dist." + u.name
}

// calls reports whether u has nodes run a function, its third argument.
func (u *use) calls() bool {
	return (u.name == "Call" || u.name == "CallAll" || u.name == "CallNodes" || u.name == "Restart") && len(u.call.Args) == 4
}

// An edge leads from a function to what it calls, or names.
type edge struct {
	span
	call   *ast.CallExpr // nil if the function is named without calling it
	need   *need         // a requirement call
	callee *types.Func   // otherwise: of any package, not generic
}

// readCalls finds what the functions of one file call of package dist and of
// each other.
func (p *planPass) readCalls(f *file) {
	for _, decl := range f.syntax.Decls {
		var fn *function
		if decl, ok := decl.(*ast.FuncDecl); ok {
			fn = p.byDecl[decl]
		}
		called := make(map[*ast.Ident]*ast.CallExpr)
		diskless := make(map[*ast.Ident]bool)
		ast.Inspect(decl, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CallExpr:
				id := calledIdent(n.Fun)
				if id != nil {
					called[id] = n
				}
				if disk := p.damagedDisk(n); disk != nil {
					diskless[disk] = true
				}
				if callee := p.plainFunc(n.Fun); callee != nil && isCrashes(callee) && len(n.Args) == 4 {
					p.uses = append(p.uses, use{"Crashes", n, f, fn, n.Args[2]}, use{"Crashes", n, f, fn, n.Args[3]})
				}
				if name := p.distFunc(n); name != "" {
					p.uses = append(p.uses, use{name, n, f, fn, nil})
					if name == "Require" && fn != nil {
						fn.edges = append(fn.edges, edge{span: span{n.Pos(), n.End()}, call: n, need: p.readNeed(fn, n)})
					}
				}
			case *ast.Ident:
				if !diskless[n] {
					p.readIdent(f, fn, n, called[n])
				}
			}
			return true
		})
	}
}

// readIdent notes what a function's name means where it stands.
func (p *planPass) readIdent(f *file, fn *function, id *ast.Ident, call *ast.CallExpr) {
	obj, ok := p.pass.TypesInfo.Uses[id].(*types.Func)
	if !ok || obj.Pkg() == nil {
		return
	}
	if call == nil && f.test && isNodeFunc(p.typeOf(id)) {
		if v, ok := p.valueOf(id, obj); ok {
			p.values = append(p.values, v)
		}
	}
	if fn == nil {
		p.namedOutside[obj.Origin()] = true
	}
	if fn != nil && isNetworkFault(obj) {
		fn.network = true
	}
	if fn != nil && isDiskFault(obj) {
		fn.disk = true
	}
	if fn != nil && call != nil && len(call.Args) > 0 && isGroupByName(obj) {
		fn.groups = append(fn.groups, call)
	}
	if recv := obj.Signature().Recv(); recv != nil && types.IsInterface(recv.Type()) {
		p.untraced[obj.Name()] = true
		return // whose method it is nobody knows
	}
	if fn == nil || isDistPath(obj.Pkg().Path()) && !isDistPath(p.pass.Pkg.Path()) {
		return
	}
	fn.edges = append(fn.edges, edge{span: span{id.Pos(), id.End()}, call: call, callee: obj.Origin()})
}
