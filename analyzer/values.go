package analyzer

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"strings"

	"golang.org/x/tools/go/types/typeutil"
)

// A certainty holds the facts known about the value of an expression. The zero value means that
// nothing is known.
type certainty struct {
	constant constant.Value
	source   ast.Expr // where the constant is written

	parts []part // for nodes, or for a list with one element per node: the parts that contain those nodes
	whole bool   // the value covers all nodes of those parts
	list  bool   // the value is a slice with at most one element per node

	context string // for a context that does not come from a call on a node, its source: "t.Context()"
}

// callee returns the package and the name, such as "Node.Addr", of the function that call invokes.
// The packages of dist are "dist", which includes its runtime, and "explore".
func (c *callsPass) callee(call *ast.CallExpr) (pkg, name string) {
	fn, ok := typeutil.Callee(c.pass.TypesInfo, call).(*types.Func)
	if !ok || fn.Pkg() == nil {
		return "", ""
	}
	pkg, name = fn.Pkg().Path(), fn.Name()
	if recv := fn.Signature().Recv(); recv != nil {
		_, of := typeName(recv.Type())
		name = of + "." + name
	}
	return shortPath(pkg), name
}

// typeName is like callee, but for a named type or a pointer to one.
func typeName(t types.Type) (pkg, name string) {
	if p, ok := types.Unalias(t).(*types.Pointer); ok {
		t = p.Elem()
	}
	if named, ok := types.Unalias(t).(*types.Named); ok && named.Obj().Pkg() != nil {
		return shortPath(named.Obj().Pkg().Path()), named.Obj().Name()
	}
	return "", ""
}

func shortPath(path string) string {
	if isDistPath(strings.TrimSuffix(path, "/runtime")) {
		return "dist"
	}
	if isDistPath(strings.TrimSuffix(path, "/explore")) {
		return "explore"
	}
	return path
}

// receiverOf returns x for a method call x.f(), and nil for any other call.
func (c *callsPass) receiverOf(call *ast.CallExpr) ast.Expr {
	if sel, ok := ast.Unparen(call.Fun).(*ast.SelectorExpr); ok {
		if s := c.pass.TypesInfo.Selections[sel]; s != nil && s.Kind() == types.MethodVal {
			return sel.X
		}
	}
	return nil
}

// A definition is an assignment of a value to a variable.
type definition struct {
	value   ast.Expr // nil if unknown; for a call with several results, the variable gets the first
	element bool     // the variable ranges over the value
}

// definitions returns all assignments to each variable, or to a part of it. Passing an argument to
// a parameter does not count.
func (c *callsPass) definitions() map[*types.Var][]definition {
	if c.defs != nil {
		return c.defs
	}
	c.defs = make(map[*types.Var][]definition)
	define := func(to ast.Expr, d definition) {
		id := baseOf(to)
		if id == nil {
			return
		}
		if v, ok := c.pass.TypesInfo.ObjectOf(id).(*types.Var); ok {
			if ast.Unparen(to) != id {
				d = definition{}
			}
			c.defs[v] = append(c.defs[v], d)
		}
	}
	valueAt := func(i, of int, values []ast.Expr) (d definition) {
		if len(values) == of || i == 0 && len(values) == 1 {
			d.value = values[i]
		}
		return d
	}
	for _, f := range c.files {
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ValueSpec:
				for i, name := range n.Names {
					define(name, valueAt(i, len(n.Names), n.Values))
				}
			case *ast.AssignStmt:
				for i, to := range n.Lhs {
					define(to, valueAt(i, len(n.Lhs), n.Rhs))
				}
			case *ast.RangeStmt:
				define(n.Key, definition{})
				define(n.Value, definition{n.X, true})
			default:
				writes(n, func(to, _ ast.Expr) { define(to, definition{}) })
			}
			return true
		})
	}
	return c.defs
}

// eval returns the facts known about x.
func (f frame) eval(x ast.Expr) certainty {
	if x == nil {
		return certainty{}
	}
	x = ast.Unparen(x)
	if v := f.pass.TypesInfo.Types[x].Value; v != nil {
		return certainty{constant: v, source: x}
	}
	var v certainty
	switch x := x.(type) {
	case *ast.Ident:
		v = f.evalVar(x)
	case *ast.IndexExpr:
		v = elementOf(f.eval(x.X), f.pass.TypesInfo.TypeOf(x))
	case *ast.CallExpr:
		v = f.evalCall(x)
	}
	if pkg, name := typeName(f.pass.TypesInfo.TypeOf(x)); pkg == "dist" && v.parts == nil {
		return f.anyOf(name)
	}
	return v
}

// anyOf returns the facts that hold for every value of a type in package dist: any cluster or node
// belongs to the test's cluster, wherever it comes from.
func (f frame) anyOf(typeName string) certainty {
	switch typeName {
	case "Cluster", "Node", "LocalGroup":
		return certainty{parts: f.cluster}
	case "Local":
		return f.self
	}
	return certainty{}
}

// evalReceiver is eval for the receiver of a method of package dist, which may be an embedded field.
func (f frame) evalReceiver(call *ast.CallExpr) certainty {
	if v := f.eval(f.receiverOf(call)); v.parts != nil {
		return v
	}
	_, name := f.callee(call)
	of, _, _ := strings.Cut(name, ".")
	return f.anyOf(of)
}

func elementOf(list certainty, t types.Type) certainty {
	if !isHeld(t) {
		return certainty{}
	}
	return certainty{parts: list.parts}
}

func (f frame) evalVar(id *ast.Ident) certainty {
	v := f.local(id)
	if v == nil {
		return certainty{}
	}
	given, defs := f.args[v], f.definitions()[v]
	if isNamed(v.Type(), "context", "Context") {
		return f.evalContext(v, defs)
	}
	switch {
	case v.Kind() != types.LocalVar:
		if defs == nil {
			return given
		}
	case len(defs) == 1 && defs[0].value != nil && defs[0].value.End() <= id.Pos():
		value := f.eval(defs[0].value)
		if defs[0].element {
			return elementOf(value, v.Type())
		}
		if value.constant == nil || !f.maybe { // the branch's condition may test this variable
			return value
		}
	}
	return certainty{}
}

// local returns the local variable or parameter that id refers to, or nil.
func (f frame) local(id *ast.Ident) *types.Var {
	v, ok := f.pass.TypesInfo.Uses[id].(*types.Var)
	if !ok || v.Kind() == types.PackageVar || v.IsField() {
		return nil
	}
	return v
}

// evalContext is evalVar for a context, which is often replaced with one that is derived from it.
func (f frame) evalContext(v *types.Var, defs []definition) certainty {
	for _, d := range defs[min(len(defs), 1):] {
		if !f.derives(d, v) {
			return certainty{}
		}
	}
	switch {
	case v.Kind() != types.LocalVar:
		if defs == nil || f.derives(defs[0], v) {
			return f.args[v]
		}
	case defs != nil && defs[0].value != nil && !defs[0].element:
		return f.eval(defs[0].value)
	}
	return certainty{}
}

// derives reports whether d is a context that is derived from v.
func (f frame) derives(d definition, v *types.Var) bool {
	id, ok := f.parentOf(d.value).(*ast.Ident)
	return ok && f.local(id) == v
}

// parentOf returns the parent in context.WithCancel(parent) and the like; nil if x is anything else.
func (f frame) parentOf(x ast.Expr) ast.Expr {
	if call, ok := ast.Unparen(x).(*ast.CallExpr); ok {
		if pkg, name := f.callee(call); pkg == "context" && strings.HasPrefix(name, "With") && len(call.Args) > 0 {
			return ast.Unparen(call.Args[0])
		}
	}
	return nil
}

func (f frame) evalCall(call *ast.CallExpr) certainty {
	if parent := f.parentOf(call); parent != nil {
		return f.eval(parent)
	}
	pkg, name := f.callee(call)
	recv := f.receiverOf(call)
	switch {
	case pkg == "context" && (name == "Background" || name == "TODO"),
		recv != nil && strings.HasSuffix(name, ".Context") && isTest(f.pass.TypesInfo.TypeOf(recv)):
		return certainty{context: types.ExprString(call)}
	case pkg != "dist":
		return certainty{}
	}
	switch name {
	case "Require":
		return certainty{parts: f.cluster, whole: true}
	case "Cluster.Group", "Local.Group":
		if len(call.Args) != 1 {
			break
		}
		group, _ := stringOf(f.eval(call.Args[0]).constant)
		for i, p := range f.cluster {
			if p.group == group && group != "" {
				return certainty{parts: f.cluster[i : i+1], whole: true}
			}
		}
	case "Cluster.Node":
		return certainty{parts: f.evalReceiver(call).parts}
	case "Cluster.Nodes", "Cluster.Addrs", "LocalGroup.Addrs", "LocalGroup.Names":
		v := f.evalReceiver(call)
		v.list = true
		return v
	case "Local.Addrs", "Local.Names":
		return certainty{parts: f.evalReceiver(call).parts, list: true}
	}
	return certainty{}
}

// isTest reports whether values of type t are tests. A testing.TB does not count, because it may
// come from dist.T.
func isTest(t types.Type) bool {
	pkg, name := typeName(t)
	return pkg == "testing" && name != "TB" || pkg == "explore" && name == "T"
}

// comparesError reports whether x has the form "err op nil".
func (c *callsPass) comparesError(x ast.Node, op token.Token) bool {
	b, ok := x.(*ast.BinaryExpr)
	return ok && b.Op == op && c.pass.TypesInfo.Types[b.Y].IsNil() && c.pass.TypesInfo.TypeOf(b.X) == types.Universe.Lookup("error").Type()
}
