package analyzer

import (
	"go/ast"
	"go/types"
	"slices"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/generator/vet"
)

// checkNodeCalls checks the functions and values that calls of dist.Call,
// dist.CallAll, dist.CallNodes and dist.Register send to nodes.
func (c *callsPass) checkNodeCalls() {
	registered := c.registeredHere()
	fixed := make(map[string]bool)
	for _, u := range c.uses {
		fn := u.nodeFunc()
		if u.registers() || u.name == "RegisterErrors" {
			c.checkRegister(u)
		}
		if fn == nil {
			continue
		}
		c.checkTypes(u, fn)
		if !c.checkPlain(u, fn) || u.file.test || u.registers() {
			continue
		}
		obj := c.plainFunc(fn)
		if obj == nil || registered[c.instanceKey(fn)] || obj.Pkg() != c.pass.Pkg && c.pass.ImportObjectFact(obj, new(isRegistered)) {
			continue
		}
		var fixes []analysis.SuggestedFix
		if k := c.instanceKey(fn); !fixed[k] {
			fixes = c.registerFix(u, fn)
			fixed[k] = true
		}
		c.report(vet.Unregistered, fn, fixes, "%s is given to %s outside a test file: register it, or the tests that reach this call cannot call it", types.ExprString(fn), u.callee())
	}
}

// registeredHere has the keys of the functions that the package registers.
func (c *callsPass) registeredHere() map[string]bool {
	registered := make(map[string]bool)
	for _, u := range c.uses {
		if u.registers() {
			if fn := u.call.Args[0]; c.plainFunc(fn) != nil {
				registered[c.instanceKey(fn)] = true
			}
		}
	}
	return registered
}

// instanceKey tells the functions that x may name apart. Each instance of a
// generic one is a function of its own.
func (c *callsPass) instanceKey(x ast.Expr) string {
	f := vet.Function{Object: c.plainFunc(x)}
	for t := range c.pass.TypesInfo.Instances[calledIdent(x)].TypeArgs.Types() {
		f.TypeArgs = append(f.TypeArgs, t)
	}
	return functionKey(&f)
}

// checkRegister reports a registration that a node may not get to.
func (c *callsPass) checkRegister(u use) {
	if u.fn != nil && c.fromInit(u.fn) {
		return
	}
	what := "function"
	if u.name == "RegisterErrors" {
		what = "errors"
	}
	c.report(vet.LateRegister, u.call, nil, "dist.%s outside an init function: nodes must know the %s before they are called", u.name, what)
}

// fromInit reports whether an init function of the package is fn or calls it.
func (c *callsPass) fromInit(fn *function) bool {
	seen := make(map[*function]bool)
	var visit func(from *function) bool
	visit = func(from *function) bool {
		if from == nil || seen[from] {
			return false
		}
		seen[from] = true
		if from == fn {
			return true
		}
		for _, e := range from.edges {
			if e.call != nil && visit(c.byObj[e.callee]) {
				return true
			}
		}
		return false
	}
	for _, from := range c.funcs {
		if from.decl.Recv == nil && from.decl.Name.Name == "init" && visit(from) {
			return true
		}
	}
	return false
}

// checkPlain reports whether fn may be a function that nodes can look up, and
// reports a finding if it is not.
func (c *callsPass) checkPlain(u use, fn ast.Expr) bool {
	remedy := ""
	if u.name == "Serve" || u.name == "Do" {
		remedy = "; for a closure, add the word embedded to the directive, and call Node.Embed or Node.Run"
	}
	bad := func(what string) bool {
		c.report(vet.NotPlain, fn, nil, "%s given to %s: a node can only look up package-level functions%s", what, u.callee(), remedy)
		return false
	}
	fn = ast.Unparen(fn)
	if _, ok := fn.(*ast.FuncLit); ok {
		return bad("function literal")
	}
	if sel, ok := fn.(*ast.SelectorExpr); ok {
		if selection := c.pass.TypesInfo.Selections[sel]; selection != nil && selection.Kind() != types.FieldVal {
			return bad("method value")
		}
	}
	id := calledIdent(fn)
	if id == nil {
		return true // the result of a call: nobody knows
	}
	switch obj := c.pass.TypesInfo.Uses[id].(type) {
	case *types.Var:
		if c.literals()[obj] {
			return bad("function literal " + obj.Name())
		}
	case *types.Func:
		for t := range c.pass.TypesInfo.Instances[id].TypeArgs.Types() {
			if hasTypeParam(t) {
				return bad("instance of " + obj.Name() + " that depends on a type parameter")
			}
			if !u.registers() && isLocal(t) {
				return bad("instance of " + obj.Name() + " for a type declared inside a function")
			}
		}
	}
	return true
}

// isLocal reports whether t is declared inside a function, where the bootstrap
// cannot name it.
func isLocal(t types.Type) bool {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		for arg := range t.TypeArgs().Types() {
			if isLocal(arg) {
				return true
			}
		}
		obj := t.Origin().Obj()
		return obj.Pkg() != nil && obj.Parent() != obj.Pkg().Scope()
	case interface{ Elem() types.Type }:
		return isLocal(t.Elem())
	}
	return false
}

// literals has the variables that only ever hold function literals.
func (c *callsPass) literals() map[*types.Var]bool {
	if c.lits != nil {
		return c.lits
	}
	c.lits = make(map[*types.Var]bool)
	other := make(map[*types.Var]bool)
	assign := func(lhs ast.Expr, rhs ast.Expr) {
		id, ok := ast.Unparen(lhs).(*ast.Ident)
		if !ok {
			return
		}
		v, ok := c.pass.TypesInfo.ObjectOf(id).(*types.Var)
		if !ok {
			return
		}
		if _, ok := ast.Unparen(rhs).(*ast.FuncLit); ok {
			c.lits[v] = true
		} else {
			other[v] = true
		}
	}
	for _, f := range c.files {
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) > 0 {
				for i, name := range spec.Names {
					if len(spec.Names) == len(spec.Values) {
						assign(name, spec.Values[i])
					} else {
						assign(name, nil)
					}
				}
			}
			writes(n, assign)
			return true
		})
	}
	for v := range other {
		delete(c.lits, v)
	}
	return c.lits
}

// registerFix adds the registration below the declaration around the call.
func (c *callsPass) registerFix(u use, fn ast.Expr) []analysis.SuggestedFix {
	id := calledIdent(fn)
	if u.fn == nil || id == nil {
		return nil
	}
	if c.pass.TypesInfo.Instances[id].TypeArgs != nil {
		if _, ok := ast.Unparen(fn).(*ast.IndexExpr); !ok {
			return nil // inferred from the call; there is nothing to infer it from in an init
		}
	}
	qualifier, edits, ok := c.importDist(u.file)
	if !ok {
		return nil
	}
	register := "Register"
	if sig := c.plainFunc(fn).Signature(); sig.Results().Len() == 1 {
		register = []string{"RegisterFunc", "RegisterFuncArg"}[sig.Params().Len()-1]
	}
	end := u.fn.decl.End()
	text := "\n\nfunc init() { " + qualifier + register + "(" + types.ExprString(fn) + ") }"
	return []analysis.SuggestedFix{{
		Message:   "register it in an init function",
		TextEdits: append(edits, analysis.TextEdit{Pos: end, End: end, NewText: []byte(text)}),
	}}
}

// checkTypes reports arguments and results that do not arrive as they were.
func (c *callsPass) checkTypes(u use, fn ast.Expr) {
	// Only the generic ones have types of the user's. That of the argument comes before any result's.
	args := slices.Collect(c.pass.TypesInfo.Instances[calledIdent(u.call.Fun)].TypeArgs.Types())
	if u.arg != nil && len(args) > 0 {
		args = args[1:] // of Serve and Do, the first is that of the nodes
	}
	if len(args) == 0 {
		return
	}
	in := fn
	if !u.registers() {
		in = u.call.Args[3]
	}
	c.checkCrossing("argument", in, args[0])
	if len(args) > 1 {
		c.checkCrossing("result", fn, args[1])
	}
}
