package analyzer

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/generator/vet"
)

// checkRequireCalls reports requirement calls where none can be.
func (c *callsPass) checkRequireCalls() {
	c.checkInitializers()
	for _, fn := range c.funcs {
		if fn.decl.Body == nil || fn.edges == nil {
			continue
		}
		if isInit(fn) || isNoTest(fn) {
			c.checkNoTest(fn)
		}
		c.checkParallel(fn.decl.Body)
		ast.Inspect(fn.decl.Body, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncLit:
				c.checkParallel(n.Body)
			case *ast.CallExpr:
				c.checkRunElsewhere(n)
				c.checkTrial(n)
			}
			return true
		})
	}
}

// isNoTest reports whether the runtime, or the go command, calls fn for another
// purpose than to test.
func isNoTest(fn *function) bool {
	if fn.decl.Recv != nil {
		return false
	}
	name, params := fn.decl.Name.Name, fn.decl.Type.Params.NumFields()
	return fn.file.test && (isTestMain(fn.decl) || isTestName(name, "Example") && params == 0)
}

func isInit(fn *function) bool { return fn.decl.Recv == nil && fn.decl.Name.Name == "init" }

// checkNoTest reports requirement calls that a function makes which is no test.
// Functions that it names, or has as literals, are for tests to run: an init
// registers them, a TestMain puts them into a testing.InternalTest.
func (c *callsPass) checkNoTest(fn *function) {
	for _, e := range c.callsOf(fn) {
		if c.atOnce(e, map[*function]bool{fn: true}) {
			c.report(vet.OutsideTest, e, nil, "dist.Require in %s: a cluster belongs to a test, a benchmark or a fuzz target", fn.decl.Name.Name)
		}
	}
}

// checkInitializers reports requirement calls for the value of a package's
// variable. Function literals run later, and elsewhere, unless they are called
// where they stand.
func (c *callsPass) checkInitializers() {
	for _, f := range c.files {
		for _, decl := range f.syntax.Decls {
			decl, ok := decl.(*ast.GenDecl)
			if !ok || decl.Tok != token.VAR || f.generated {
				continue
			}
			called := make(map[ast.Expr]bool)
			ast.Inspect(decl, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.FuncLit:
					return called[n]
				case *ast.CallExpr:
					called[ast.Unparen(n.Fun)] = true
					if c.requiresAtOnce(n) {
						c.report(vet.OutsideTest, n, nil, "dist.Require for a package variable: a cluster belongs to a test, a benchmark or a fuzz target")
						return false
					}
				}
				return true
			})
		}
	}
}

// requiresAtOnce reports whether call gets to a requirement call before it
// returns.
func (c *callsPass) requiresAtOnce(call *ast.CallExpr) bool {
	return c.getsThere(call, func(fn *types.Func) bool {
		return c.atOnce(&edge{call: call, callee: fn.Origin()}, make(map[*function]bool))
	})
}

// checkParallel reports requirement calls for the t of a later t.Parallel, in the same
// function or in a fixture that it calls: the cluster would be held while the test is paused.
func (c *callsPass) checkParallel(body *ast.BlockStmt) {
	const message = "dist.Require before %s.Parallel holds a cluster while the test is paused: call it after"
	required := make(map[types.Object]*ast.CallExpr)
	for _, call := range callsInOrder(body) {
		switch t, fixture := c.parallel.pausedBy(call); {
		case t == nil || required[t] == nil:
		case fixture == nil:
			c.report(vet.BeforeParallel, required[t], c.moveUp(body, required[t], call), message, t.Name())
			delete(required, t)
		case call.End() <= endOfBlock(body, required[t]): // otherwise each branch may have its own fixture
			// There is no fix, because the fixture may need the cluster.
			c.report(vet.BeforeParallel, required[t], nil, message+" %s, which calls %[1]s.Parallel", t.Name(), types.ExprString(call.Fun))
			delete(required, t)
		}
		if len(call.Args) == 0 || !c.requires(call) {
			continue
		}
		for _, arg := range call.Args {
			if t := c.tbOf(arg); t != nil && required[t] == nil {
				required[t] = call
			}
		}
	}
}

// callsInOrder returns the calls of body outside function literals, each after those in its arguments.
func callsInOrder(body *ast.BlockStmt) (calls []*ast.CallExpr) {
	ast.Inspect(body, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok {
			calls = append(calls, call)
		}
		_, isLiteral := n.(*ast.FuncLit)
		return !isLiteral
	})
	slices.SortFunc(calls, func(a, b *ast.CallExpr) int { return cmp.Compare(a.End(), b.End()) })
	return calls
}

// endOfBlock returns the end of the innermost block or clause of body that contains call.
func endOfBlock(body *ast.BlockStmt, call *ast.CallExpr) (end token.Pos) {
	for n := range ast.Preorder(body) {
		switch n.(type) {
		case *ast.BlockStmt, *ast.CaseClause, *ast.CommClause:
			if n.Pos() <= call.Pos() && call.End() <= n.End() {
				end = n.End()
			}
		}
	}
	return end
}

// moveUp moves the statement of the call parallel above that of the call
// require, if both are in the outermost list of body.
func (c *callsPass) moveUp(body *ast.BlockStmt, require, parallel *ast.CallExpr) []analysis.SuggestedFix {
	var to, from ast.Stmt
	for _, stmt := range body.List {
		if stmt.Pos() <= require.Pos() && require.End() <= stmt.End() {
			to = stmt
		}
		if x, ok := stmt.(*ast.ExprStmt); ok && x.X == parallel {
			from = stmt
		}
	}
	if to == nil || from == nil || to == from {
		return nil
	}
	text := types.ExprString(parallel)
	return []analysis.SuggestedFix{{
		Message: "call " + text + " first",
		TextEdits: []analysis.TextEdit{
			{Pos: to.Pos(), End: to.Pos(), NewText: []byte(text + "\n\t")},
			c.deletion(from),
		},
	}}
}

// deletion removes stmt with its lines, where it has them to itself.
func (c *callsPass) deletion(stmt ast.Stmt) analysis.TextEdit {
	edit := analysis.TextEdit{Pos: stmt.Pos(), End: stmt.End()}
	tf := c.pass.Fset.File(stmt.Pos())
	end := tf.Line(stmt.End())
	if end == tf.LineCount() {
		return edit
	}
	line := analysis.TextEdit{Pos: tf.LineStart(tf.Line(stmt.Pos())), End: tf.LineStart(end + 1)}
	src, err := c.pass.ReadFile(tf.Name())
	if err != nil || tf.Offset(line.End) > len(src) {
		return edit
	}
	around := string(src[tf.Offset(line.Pos):tf.Offset(edit.Pos)]) + string(src[tf.Offset(edit.End):tf.Offset(line.End)])
	if strings.TrimSpace(around) != "" {
		return edit
	}
	return line
}

// checkRunElsewhere reports calls of dist inside functions that package testing does
// not run as a test: f.Fuzz runs its argument for every input, synctest.Test by a fake
// clock.
func (c *callsPass) checkRunElsewhere(call *ast.CallExpr) {
	id := calledIdent(call.Fun)
	if id == nil || id.Name != "Fuzz" && id.Name != "Test" {
		return
	}
	fn, ok := c.pass.TypesInfo.Uses[id].(*types.Func)
	switch {
	case !ok:
	case fn.FullName() == "(*testing.F).Fuzz" && len(call.Args) == 1:
		c.checkInside(call.Args[0], vet.InFuzz, c.requires,
			"dist.Require inside f.Fuzz would be called for every input: call it in the fuzz target, before f.Fuzz")
	case fn.FullName() == "testing/synctest.Test" && len(call.Args) == 2:
		uses := func(call *ast.CallExpr) bool {
			return strings.HasPrefix(c.distFunc(call), "Call") || c.requires(call)
		}
		c.checkInside(call.Args[1], vet.InSynctest, uses,
			"a cluster cannot be used inside synctest.Test, which has a clock of its own: call dist before it, or in another test")
	}
}

// checkInside reports the calls for which is is true in a function literal. Of a
// function with a name, it reports the name if the function gets to a requirement call.
func (c *callsPass) checkInside(arg ast.Expr, code vet.Code, is func(*ast.CallExpr) bool, text string) {
	arg = ast.Unparen(arg)
	if lit, ok := arg.(*ast.FuncLit); ok {
		ast.Inspect(lit.Body, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && is(call) {
				c.report(code, call, nil, "%s", text)
			}
			return true
		})
		return
	}
	if id := calledIdent(arg); id != nil {
		if fn, ok := c.pass.TypesInfo.Uses[id].(*types.Func); ok && c.funcRequires(fn) {
			c.report(code, arg, nil, "%s", text)
		}
	}
}
