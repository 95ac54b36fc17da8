package analyzer

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/tools/go/types/typeutil"

	"github.com/distkit/dist/internal/generator/vet"
	"github.com/distkit/dist/requirement"
)

// A trace follows one test through the functions of its package, and onto its nodes, to find code that is certain
// to fail (see mistakes.go).
//
// A helper or a node function may be used by tests with different clusters, and may branch on the cluster. So the
// trace follows only its unconditional code. A test's own body belongs to that test alone, so all its branches are
// followed.
type trace struct {
	*callsPass
	test     *function
	plan     requirement.Requirement
	sends    map[*ast.CallExpr][]ast.Expr // the node functions that a call of dist runs
	skips    map[*function]bool           // the functions that may skip the test
	usesDist map[*function]bool           // the functions that may lead to a mistake; a server that a test embeds has thousands of others
	adapts   bool                         // the test's branches may depend on the size of its cluster
	entered  map[string]bool              // the functions already visited, with their arguments
	found    []mistake
}

// A frame is the state of a trace at one point in the code.
type frame struct {
	*trace
	cluster []part
	self    certainty // the nodes that this code runs on; empty in the test's process
	args    map[*types.Var]certainty
	via     ast.Node // the last call on the path to this point that is in a test file

	onNode   bool
	own      bool // in the test's own body
	maybe    bool // in or after a branch
	expected bool // the test may expect a call on a node to fail here
}

// traceTests reports code in the package's tests that is certain to fail.
func (c *callsPass) traceTests(planned []vet.Test) {
	if len(c.uses) == 0 && planned == nil {
		return
	}
	sends := make(map[*ast.CallExpr][]ast.Expr)
	for _, u := range c.uses {
		if fn := u.nodeFunc(); fn != nil && !u.registers() {
			sends[u.call] = append(sends[u.call], fn)
		}
	}
	skips := c.leadingTo(func(fn *function) bool { return mentions(fn.decl, isSkip) })
	usesDist := c.leadingTo(c.namesDist)
	var found []mistake
	for _, fn := range c.funcs {
		if fn.kind == 0 || fn.decl.Body == nil || !usesDist[fn] {
			continue
		}
		t := &trace{callsPass: c, test: fn, sends: sends, skips: skips, usesDist: usesDist, entered: make(map[string]bool)}
		if i := slices.IndexFunc(planned, func(t vet.Test) bool { return t.Name == fn.decl.Name.Name }); i >= 0 {
			t.plan = planned[i].Requirement
		}
		t.adapts = t.looksAtSize()
		frame{trace: t, cluster: c.shapeOf(fn, t.plan, fn.decl.Body), own: true}.body(fn.decl.Body)
		found = append(found, t.found...)
	}
	c.reportMistakes(found, planned)
}

// namesDist reports whether fn refers to anything that a package of dist declares.
func (c *callsPass) namesDist(fn *function) bool {
	for n := range ast.Preorder(fn.decl) {
		id, _ := n.(*ast.Ident)
		if obj := c.pass.TypesInfo.Uses[id]; obj != nil && obj.Pkg() != nil && isOfDist(obj.Pkg().Path()) {
			return true
		}
	}
	return false
}

// isOfDist reports whether an import path is that of package dist, or of a package directly below it.
func isOfDist(importPath string) bool {
	return isDistPath(importPath) || isDistPath(path.Dir(importPath))
}

func isSkip(name string) bool { return strings.HasPrefix(name, "Skip") }

// mentions reports whether n contains an identifier whose name satisfies is.
func mentions(n ast.Node, is func(name string) bool) bool {
	for n := range ast.Preorder(n) {
		if id, ok := n.(*ast.Ident); ok && is(id.Name) {
			return true
		}
	}
	return false
}

// looksAtSize reports whether the test computes the size of its cluster, or may ask for it. Nodes,
// addresses and the results of calls all come in slices of that length.
func (t *trace) looksAtSize() bool {
	found := slices.ContainsFunc(t.test.reached, func(r *reached) bool { return r.Dynamic })
	t.each(t.test, nil, func(at *function, _ *edge) {
		found = found || mentions(at.decl, func(name string) bool { return name == "Size" || name == "len" })
	})
	return found
}

// body follows a function, unless it expects a panic.
func (f frame) body(body *ast.BlockStmt) {
	recovers := false
	ast.Inspect(body, func(n ast.Node) bool {
		if d, ok := n.(*ast.DeferStmt); ok && f.recovers(d.Call) {
			recovers = true
		}
		_, literal := n.(*ast.FuncLit)
		return !literal
	})
	if !recovers {
		f.expected = f.expected || mentions(body, func(name string) bool { return name == "PanicError" || name == "Try" })
		f.block(body.List)
	}
}

// recovers reports whether a deferred call may recover from a panic. For a function of another package, it judges
// by the name alone.
func (f frame) recovers(call *ast.CallExpr) bool {
	is := func(name string) bool {
		name = strings.ToLower(name)
		return strings.Contains(name, "recover") || strings.Contains(name, "panic")
	}
	_, body, _ := f.resolve(call.Fun)
	return mentions(call.Fun, is) || body != nil && mentions(body, is)
}

func (f frame) block(list []ast.Stmt) {
	for i, stmt := range list {
		at := f
		at.expected = f.expected || slices.ContainsFunc(list[i:min(i+2, len(list))], f.expectsError)
		at.visit(stmt)
		if f.leaves(stmt) {
			if !f.own {
				return
			}
			f.maybe = true
		}
	}
}

// expectsError reports whether stmt asserts that there is an error.
func (f frame) expectsError(stmt ast.Stmt) (found bool) {
	ast.Inspect(stmt, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BlockStmt:
			return false
		case *ast.CallExpr:
			pkg, name := f.callee(n)
			name = name[strings.LastIndex(name, ".")+1:]
			found = found || pkg != "testing" && pkg != "fmt" && (strings.HasPrefix(name, "Error") || strings.HasPrefix(name, "EqualError"))
		default:
			found = found || f.comparesError(n, token.EQL)
		}
		return true
	})
	return found
}

// leaves reports whether the code after stmt may be skipped for a reason other than an error.
func (f frame) leaves(stmt ast.Stmt) (found bool) {
	ast.PreorderStack(stmt, nil, func(n ast.Node, stack []ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.IfStmt:
			return n.Else != nil || !f.comparesError(n.Cond, token.NEQ)
		case *ast.ReturnStmt:
			found = true
		case *ast.BranchStmt:
			found = found || n.Label != nil || !slices.ContainsFunc(stack, isLoop)
		case *ast.CallExpr:
			fn, ok := typeutil.Callee(f.pass.TypesInfo, n).(*types.Func)
			found = found || ok && (isSkip(fn.Name()) || f.skips[f.byObj[fn.Origin()]])
		}
		return true
	})
	return found
}

func isLoop(n ast.Node) bool {
	switch n.(type) {
	case *ast.ForStmt, *ast.RangeStmt:
		return true
	}
	return false
}

// visit follows the code that runs whenever n runs.
func (f frame) visit(n ast.Node) {
	if n == nil {
		return
	}
	ast.Inspect(n, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit: // see call
		case *ast.BlockStmt:
			f.block(n.List)
		case *ast.IfStmt:
			f.visit(n.Init)
			f.visit(n.Cond)
			f.branch(n.Cond, n.Body, n.Else)
		case *ast.SwitchStmt:
			f.visit(n.Init)
			f.visit(n.Tag)
			f.branch(n.Tag, n.Body)
		case *ast.TypeSwitchStmt, *ast.SelectStmt:
			if f.own && !f.maybe {
				f.branch(nil, n)
				return false
			}
			return f.own
		case *ast.ForStmt:
			f.visit(n.Init)
			f.visit(n.Cond)
			if n.Cond == nil {
				f.visit(n.Body)
			} else {
				f.branch(n.Cond, n.Body)
			}
		case *ast.RangeStmt:
			f.visit(n.X)
			if f.notEmpty(n.X) {
				f.visit(n.Body)
			} else {
				f.branch(n.X, n.Body)
			}
		case *ast.BinaryExpr:
			if n.Op != token.LAND && n.Op != token.LOR {
				return true
			}
			f.visit(n.X)
			f.branch(n.X, n.Y)
		case *ast.IndexExpr:
			if list := f.eval(n.X); list.list {
				f.checkIndex(list, n.Index)
			}
			return true
		case *ast.CallExpr:
			f.checkCall(n)
			f.call(n)
			return true
		default:
			return true
		}
		return false
	})
}

// branch follows code that runs depending on cond. A constant condition is a manual switch in the source, and the
// code that it disables may be meant for another cluster.
func (f frame) branch(cond ast.Expr, arms ...ast.Node) {
	if !f.own || f.pass.TypesInfo.Types[cond].Value != nil {
		return
	}
	f.maybe = true
	for _, arm := range arms {
		f.visit(arm)
	}
}

// notEmpty reports whether a loop over x runs at least once.
func (f frame) notEmpty(x ast.Expr) bool {
	switch x := ast.Unparen(x).(type) {
	case *ast.CompositeLit:
		return len(x.Elts) > 0
	case *ast.CallExpr:
		if pkg, name := f.callee(x); pkg == "dist" && strings.HasSuffix(name, ".Size") {
			return true
		}
	}
	v := f.eval(x)
	n, _ := intOf(v.constant)
	return v.list || n > 0
}

// call follows the functions that a call runs.
func (f frame) call(call *ast.CallExpr) {
	if file := f.fileOf(call.Pos()); file != nil && file.test {
		f.via = call
	}
	if fns := f.sends[call]; fns != nil {
		f.send(call, fns)
		return
	}
	if !f.runsArguments(call) {
		var args []certainty
		for _, arg := range call.Args {
			args = append(args, f.eval(arg))
		}
		f.enter(call.Fun, args)
		return
	}
	if f.own && f.isSubtest(call) {
		f.cluster = f.shapeOf(f.test, f.plan, call)
	}
	for _, arg := range call.Args {
		f.enter(arg, nil)
	}
}

// runsArguments reports whether call runs the functions that it is given, and expects no panic of them.
func (f frame) runsArguments(call *ast.CallExpr) bool {
	switch pkg, name := f.callee(call); pkg {
	case "testing", "sync", "golang.org/x/sync/errgroup":
		return true
	case "dist":
		return name == "Eventually" || name == "Local.Cleanup"
	case "explore":
		return name == "Run"
	}
	return false
}

// send follows the functions that a call runs on nodes.
func (f frame) send(call *ast.CallExpr, fns []ast.Expr) {
	if f.expected {
		return
	}
	on := f
	on.onNode, on.self = true, certainty{parts: f.cluster}
	for _, x := range append([]ast.Expr{f.receiverOf(call)}, call.Args...) {
		if v := f.eval(x); v.parts != nil {
			on.self = certainty{parts: v.parts, whole: v.whole}
			break
		}
	}
	for _, fn := range fns {
		if f.plainFunc(fn) != nil {
			on.enter(fn, []certainty{{}, f.eval(call.Args[len(call.Args)-1])})
		}
	}
}

// resolve returns the function of this package that x refers to, and whether it is a function literal.
func (f frame) resolve(x ast.Expr) (_ *types.Signature, body *ast.BlockStmt, literal bool) {
	x = ast.Unparen(x)
	if id, ok := x.(*ast.Ident); ok {
		if v := f.local(id); v != nil && v.Kind() == types.LocalVar && len(f.definitions()[v]) == 1 {
			x = f.definitions()[v][0].value
		}
	}
	if lit, ok := x.(*ast.FuncLit); ok {
		if sig, ok := f.pass.TypesInfo.TypeOf(lit).(*types.Signature); ok { // distgen tolerates some type errors
			return sig, lit.Body, true
		}
	}
	if obj, ok := f.pass.TypesInfo.Uses[calledIdent(x)].(*types.Func); ok {
		if fn := f.byObj[obj.Origin()]; fn != nil {
			return fn.obj.Signature(), fn.decl.Body, false
		}
	}
	return nil, nil, false
}

// enter follows the function x, if it belongs to this package.
func (f frame) enter(x ast.Expr, args []certainty) {
	sig, body, literal := f.resolve(x)
	if body == nil {
		return
	}
	if obj, ok := f.pass.TypesInfo.Uses[calledIdent(x)].(*types.Func); ok && !f.usesDist[f.byObj[obj.Origin()]] {
		return
	}
	outer := f.args
	f.args = make(map[*types.Var]certainty)
	if literal {
		maps.Copy(f.args, outer)
	} else {
		key := fmt.Sprint(body.Pos(), f.cluster, f.self, args, f.onNode, f.maybe, f.expected)
		if f.entered[key] {
			return
		}
		f.entered[key] = true
	}
	if params := sig.Params(); params.Len() == len(args) {
		for i, arg := range args {
			if !sig.Variadic() || i < len(args)-1 {
				f.args[params.At(i)] = arg
			}
		}
	}
	// A literal that has a name, or is given arguments, is a helper like any other.
	_, inPlace := ast.Unparen(x).(*ast.FuncLit)
	f.own = f.own && inPlace && args == nil
	f.body(body)
}
