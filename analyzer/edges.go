package analyzer

import (
	"go/ast"
	"go/types"

	"golang.org/x/tools/go/types/typeutil"
)

// A use is a call to a function of package dist or to a Serve or Do method, or one of the two node functions in a
// call to explore.Crashes or DiskErrors.
type use struct {
	name string // "Call", "Register", ...
	call *ast.CallExpr
	file *file
	fn   *function // the enclosing function; nil in a variable's initializer
	arg  ast.Expr  // the node function passed to Serve or Do; for Crashes, fill or verify
}

// callee names the function, for findings.
func (u *use) callee() string {
	if sweepsDisk(u.name) {
		return "explore." + u.name
	}
	return "dist." + u.name
}

// calls reports whether u runs a function on nodes. That function is its third argument.
func (u *use) calls() bool {
	return (u.name == "Call" || u.name == "CallAll" || u.name == "CallNodes" || u.name == "Restart") && len(u.call.Args) == 4
}

// registers reports whether u adds its argument to the table of node functions.
func (u *use) registers() bool {
	return (u.name == "Register" || u.name == "RegisterFunc" || u.name == "RegisterFuncArg") && len(u.call.Args) == 1
}

// If call is a call to Serve or Do, as a method or as a function, servedFunc returns that name and the node
// function that is passed to it.
func (s *source) servedFunc(call *ast.CallExpr) (name string, arg ast.Expr) {
	fn, ok := typeutil.Callee(s.pass.TypesInfo, call).(*types.Func)
	if !ok || fn.Pkg() == nil || !isDistPath(fn.Pkg().Path()) || fn.Name() != "Serve" && fn.Name() != "Do" || len(call.Args) < 2 {
		return "", nil
	}
	if fn.Signature().Recv() != nil {
		return fn.Name(), call.Args[len(call.Args)-1]
	}
	return fn.Name(), call.Args[len(call.Args)-2]
}

// An edge leads from a function to a function that it calls or references.
type edge struct {
	span
	call   *ast.CallExpr // nil if the function is named without calling it
	need   *need         // set for a call to dist.Require
	callee *types.Func   // set otherwise: a function of any package, in its uninstantiated form
}

// readCalls records the calls that the functions of one file make to package dist and to each other.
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
				if callee := p.plainFunc(n.Fun); callee != nil && isCrashes(callee) && len(n.Args) >= 4 {
					p.uses = append(p.uses, use{callee.Name(), n, f, fn, n.Args[2]}, use{callee.Name(), n, f, fn, n.Args[3]})
				}
				if name, arg := p.servedFunc(n); arg != nil {
					p.uses = append(p.uses, use{name, n, f, fn, arg})
				} else if name := p.distFunc(n); name != "" {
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

// readIdent records a reference to a function, if id is one. call is the call that id is the callee of, or nil.
func (p *planPass) readIdent(f *file, fn *function, id *ast.Ident, call *ast.CallExpr) {
	obj, ok := p.pass.TypesInfo.Uses[id].(*types.Func)
	if !ok || obj.Pkg() == nil {
		return
	}
	if call == nil && f.test && (isNodeFunc(p.typeOf(id)) || isServable(p.typeOf(id))) {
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
	if fn != nil && isFault(obj) {
		fn.injects = true
	}
	switch name := heldMethod(obj); {
	case fn != nil && needsEmbedding(obj):
		fn.embeds = true
	case call != nil && (name == "Node.Start" || name == "Cluster.Start"):
		p.checkStart(call)
	}
	if fn != nil && isDiskFault(obj) {
		fn.disk = true
	}
	if fn != nil && call != nil && len(call.Args) > 0 && isGroupByName(obj) {
		fn.groups = append(fn.groups, call)
	}
	if recv := obj.Signature().Recv(); recv != nil && types.IsInterface(recv.Type()) {
		p.untraced[obj.Name()] = true
		return // the concrete method is unknown
	}
	if fn == nil || isDistPath(obj.Pkg().Path()) && !isDistPath(p.pass.Pkg.Path()) {
		return
	}
	fn.edges = append(fn.edges, edge{span: span{id.Pos(), id.End()}, call: call, callee: obj.Origin()})
}
