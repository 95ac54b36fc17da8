package analyzer

import (
	"go/ast"
	"go/token"
	"go/types"

	"golang.org/x/tools/go/analysis"
	kind "golang.org/x/tools/go/ast/edge"
	"golang.org/x/tools/go/ast/inspector"
	"golang.org/x/tools/go/types/typeutil"

	"github.com/distkit/dist/internal/generator/vet"
)

// checkHandmade reports each testing.T, B or F that a node function creates itself, if a failure is
// reported on it and can never be observed. It skips functions that the test's process may also
// call, because dist.T would panic there.
func (c *callsPass) checkHandmade() {
	if len(c.nodeFunctions()) == 0 {
		return
	}
	runs := c.runsOn()
	root := inspector.New(c.pass.Files).Root()
	for _, fn := range c.funcs {
		if runs[fn] != nodeSide || !fn.file.test && fn.obj.Exported() {
			continue
		}
		decl, _ := root.FindNode(fn.decl)
		for name := range decl.Preorder((*ast.SelectorExpr)(nil)) {
			t := c.pass.TypesInfo.Types[name.Node().(ast.Expr)]
			named, ok := types.Unalias(t.Type).(*types.Named)
			if !ok || !t.IsType() || !isTB(named) || types.IsInterface(named) {
				continue
			}
			obj := named.Obj()
			h := &handmade{callsPass: c, root: root, tb: obj.Pkg().Scope().Lookup("TB").Type(), seen: make(map[types.Object]bool)}
			if made := h.made(name); made != nil {
				c.report(vet.Handmade, made, h.fix(fn, made), "a testing.%s created on a node belongs to no test, so its failures are lost: use dist.T(ctx)", obj.Name())
			}
		}
	}
}

// A handmade tracks a testing.T, B or F that user code has created, as it flows through the
// functions of the package.
type handmade struct {
	*callsPass
	root inspector.Cursor
	tb   types.Type            // testing.TB
	seen map[types.Object]bool // visited variables that hold the value, or the result of a call that received it

	typed bool             // some use needs the concrete type, so a testing.TB cannot replace it
	refs  []*ast.UnaryExpr // where its address is taken
}

// made returns the expression that creates a value of the testing type at name. It returns nil if
// no value is created there, or if the value's failures are not lost.
func (h *handmade) made(name inspector.Cursor) ast.Expr {
	up := name.Parent()
	switch name.ParentEdgeKind() {
	case kind.CompositeLit_Type, kind.CallExpr_Args: // testing.T{}, new(testing.T)
		if h.fate(up, true) == lost {
			return up.Node().(ast.Expr)
		}
	case kind.ValueSpec_Type: // var t testing.T
		spec := up.Node().(*ast.ValueSpec)
		if len(spec.Names) == 1 && spec.Values == nil && h.fateIn(h.pass.TypesInfo.Defs[spec.Names[0]], true) == lost {
			return spec.Type
		}
	}
	return nil
}

// A fate says what happens to the failures reported on a handmade value.
type fate int

const (
	none  fate = iota // no failure is reported
	lost              // failures are never observed
	heard             // failures may be observed
)

// fate follows the uses of x, which is the handmade value if itself is true, and otherwise the
// result of a call that received it.
func (h *handmade) fate(x inspector.Cursor, itself bool) fate {
	up := x.Parent()
	switch k, i := x.ParentEdge(); k {
	case kind.ExprStmt_X, kind.DeferStmt_Call, kind.GoStmt_Call:
		return lost
	case kind.ParenExpr_X:
		return h.fate(up, itself)
	case kind.UnaryExpr_X:
		if ref := up.Node().(*ast.UnaryExpr); ref.Op == token.AND && itself {
			h.refs = append(h.refs, ref)
			return h.fate(up, true)
		}
	case kind.AssignStmt_Rhs:
		if n := up.Node().(*ast.AssignStmt); len(n.Lhs) == len(n.Rhs) {
			if id, ok := n.Lhs[i].(*ast.Ident); ok {
				return h.fateIn(h.pass.TypesInfo.Defs[id], itself)
			}
		}
	case kind.ValueSpec_Values:
		if n := up.Node().(*ast.ValueSpec); len(n.Names) == len(n.Values) {
			v := h.pass.TypesInfo.Defs[n.Names[i]]
			h.typed = h.typed || itself && n.Type != nil && !h.takesTB(v.Type())
			return h.fateIn(v, itself)
		}
	case kind.SelectorExpr_X:
		if up.ParentEdgeKind() != kind.CallExpr_Fun {
			break
		}
		if !itself {
			return h.fate(up.Parent(), false) // assert.New(t).Equal(want, got)
		}
		name := up.Node().(*ast.SelectorExpr).Sel.Name
		if fails(name) {
			return lost
		}
		if m, _, _ := types.LookupFieldOrMethod(h.tb, false, nil, name); m != nil && name != "Failed" {
			return none
		}
	case kind.CallExpr_Args:
		if itself && h.fate(up, false) == lost {
			return h.fateAsArg(up.Node().(*ast.CallExpr), i)
		}
	}
	return heard
}

// fateIn follows the value of the variable v to all its uses.
func (h *handmade) fateIn(v types.Object, itself bool) fate {
	if v == nil {
		return heard // declared elsewhere, so other code may read it
	}
	if h.seen[v] {
		return none
	}
	h.seen[v] = true
	most := none
	at, _ := h.root.FindByPos(v.Pos(), v.Pos())
	for decl := range at.Enclosing((*ast.FuncDecl)(nil)) {
		for id := range decl.Preorder((*ast.Ident)(nil)) {
			if h.pass.TypesInfo.Uses[id.Node().(*ast.Ident)] == v {
				most = max(most, h.fate(id, itself))
			}
		}
	}
	return most
}

// fateAsArg follows the handmade value into a call whose result is unused.
func (h *handmade) fateAsArg(call *ast.CallExpr, i int) fate {
	sig, ok := h.pass.TypesInfo.TypeOf(call.Fun).(*types.Signature)
	if !ok || i >= sig.Params().Len() {
		return heard
	}
	param := sig.Params().At(i)
	h.typed = h.typed || !h.takesTB(param.Type())
	fn, _ := typeutil.Callee(h.pass.TypesInfo, call).(*types.Func)
	switch {
	case fn != nil && h.byObj[fn.Origin()] != nil:
		return h.fateIn(param.Origin(), true)
	case h.distFunc(call) == "Eventually" || isAssertion(param.Type()):
		return lost
	}
	return heard
}

func (h *handmade) takesTB(t types.Type) bool { return types.AssignableTo(h.tb, t) }

// fix suggests replacing made with dist.T in fn.
func (h *handmade) fix(fn *function, made ast.Expr) []analysis.SuggestedFix {
	ctx := h.nodeContext(fn, made.Pos())
	if h.typed || ctx == "" {
		return nil
	}
	qualifier, edits, ok := h.importDist(fn.file)
	if !ok {
		return nil
	}
	text := qualifier + "T(" + ctx + ")"
	if h.pass.TypesInfo.Types[made].IsType() {
		text = "= " + text // var t testing.T
	}
	edits = append(edits, analysis.TextEdit{Pos: made.Pos(), End: made.End(), NewText: []byte(text)})
	for _, ref := range h.refs {
		edits = append(edits, analysis.TextEdit{Pos: ref.Pos(), End: ref.X.Pos()})
	}
	return []analysis.SuggestedFix{{Message: "use dist.T", TextEdits: edits}}
}

// nodeContext returns the name of fn's context parameter at pos. It returns "" if no such parameter
// is visible there, or if the context may not be the one that the node function received.
func (c *callsPass) nodeContext(fn *function, pos token.Pos) string {
	params := fn.obj.Signature().Params()
	if params.Len() == 0 || !isNamed(params.At(0).Type(), "context", "Context") {
		return ""
	}
	ctx := params.At(0)
	if _, at := c.pass.Pkg.Scope().Innermost(pos).LookupParent(ctx.Name(), pos); at != ctx {
		return ""
	}
	for _, caller := range c.funcs {
		for _, e := range caller.edges {
			if e.callee != fn.obj || e.call == nil {
				continue
			}
			if _, ok := e.call.Args[0].(*ast.Ident); !ok {
				return "" // such as context.Background()
			}
		}
	}
	return ctx.Name()
}

// isAssertion reports whether a parameter of type t is only used to fail a test, because t is an
// interface such as testify's TestingT. A testing.TB does not count, because it can also be used
// for setup.
func isAssertion(t types.Type) bool {
	i, ok := t.Underlying().(*types.Interface)
	if !ok {
		return false
	}
	found := false
	for m := range i.Methods() {
		if m.Name() == "Failed" {
			return false
		}
		found = found || fails(m.Name())
	}
	return found
}

// fails reports whether the method of a testing.TB fails the test.
func fails(method string) bool {
	switch method {
	case "Error", "Errorf", "Fail", "FailNow", "Fatal", "Fatalf":
		return true
	}
	return false
}
