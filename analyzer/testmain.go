package analyzer

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/generator/vet"
)

// checkTestMain sees to it that a process that is to be a node becomes one
// before anything else happens in the author's TestMain.
func (b *bootstrapPass) checkTestMain() {
	for _, fn := range b.funcs {
		if !fn.file.test || !isTestMain(fn.decl) || fn.decl.Body == nil {
			continue
		}
		state := b.mainState(fn)
		if state == mainFirst {
			continue
		}
		b.lacksMain = state == mainNever
		// The external test package may need it even if this one does not.
		b.pass.ExportObjectFact(fn.obj, new(undiverted))
		switch {
		case state == mainLate:
			first := fn.decl.Body.List[0]
			b.reportRelated(vet.LateMain, fn.decl.Name, []analysis.RelatedInformation{{Pos: first.Pos(), End: first.End(), Message: "this runs in every node"}}, b.wrapFix(fn),
				"TestMain runs statements before dist.Main, on every node too: move them into the Run method of the value passed to dist.Main")
		case b.result.UsesDist:
			fixes := b.mainFix(fn)
			if fixes == nil {
				fixes = b.wrapFix(fn)
			}
			b.report(vet.NoMain, fn.decl.Name, fixes,
				"TestMain does not call dist.Main: its first statement should be os.Exit(dist.Main(%s))", paramName(fn.decl))
		}
	}
	b.checkOtherMain()
}

// checkOtherMain looks at the TestMain of the package that this one is the
// external test package of: one test binary, one TestMain.
func (b *bootstrapPass) checkOtherMain() {
	path, external := strings.CutSuffix(b.pass.Pkg.Path(), "_test")
	if !external || !b.result.UsesDist {
		return
	}
	for _, p := range b.pass.Pkg.Imports() {
		if p.Path() != path {
			continue
		}
		obj, ok := p.Scope().Lookup("TestMain").(*types.Func)
		if ok && b.pass.ImportObjectFact(obj, new(undiverted)) {
			b.report(vet.NoMain, b.firstFile().syntax.Name, nil, "TestMain of package %s does not begin with dist.Main, which the tests of %s need", p.Name(), b.pass.Pkg.Name())
		}
	}
}

// A mainState is how a function gets to dist.Main.
type mainState int

const (
	mainNever mainState = iota
	mainLate            // after other statements
	mainFirst           // in its first statement
)

// mainState follows calls of functions of the package.
func (b *bootstrapPass) mainState(fn *function) mainState {
	seen := make(map[*function]bool)
	var visit func(fn *function) mainState
	visit = func(fn *function) mainState {
		if fn == nil || seen[fn] || fn.decl.Body == nil {
			return mainNever
		}
		seen[fn] = true
		state := mainNever
		for i, stmt := range fn.decl.Body.List {
			found := mainNever
			ast.Inspect(stmt, func(n ast.Node) bool {
				call, ok := n.(*ast.CallExpr)
				if !ok {
					return true
				}
				if b.distFunc(call) == "Main" {
					found = mainFirst
				} else if callee := b.plainFunc(call.Fun); callee != nil && isCallOf(call, b.pass.TypesInfo) {
					state := visit(b.byObj[callee.Origin()])
					if callee.Pkg() != b.pass.Pkg {
						state = b.foreignMain(callee.Origin())
					}
					found = max(found, state)
				}
				return true
			})
			if found != mainNever && i > 0 {
				found = mainLate
			}
			state = max(state, found)
		}
		return state
	}
	return visit(fn)
}

// exportMains tells packages that import this one which of its functions get to
// dist.Main.
func (b *bootstrapPass) exportMains() {
	if isDistPath(b.pass.Pkg.Path()) {
		return
	}
	for _, fn := range b.funcs {
		if fn.file.test || fn.obj == nil || fn.decl.Recv != nil || !fn.obj.Exported() {
			continue
		}
		if state := b.mainState(fn); state != mainNever {
			b.pass.ExportObjectFact(fn.obj, &diverts{Late: state == mainLate})
		}
	}
}

func (b *bootstrapPass) foreignMain(fn *types.Func) mainState {
	var fact diverts
	switch {
	case fn.Pkg() == nil || !b.pass.ImportObjectFact(fn, &fact):
		return mainNever
	case fact.Late:
		return mainLate
	}
	return mainFirst
}

func isCallOf(call *ast.CallExpr, info *types.Info) bool {
	return info.Types[call.Fun].IsValue()
}

// mainFix puts dist.Main in the place of the m.Run of the first statement.
func (b *bootstrapPass) mainFix(fn *function) []analysis.SuggestedFix {
	if len(fn.decl.Body.List) == 0 {
		return nil
	}
	m := b.pass.TypesInfo.Defs[paramIdent(fn.decl)]
	var run *ast.CallExpr
	ast.Inspect(fn.decl.Body.List[0], func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok {
			if sel, ok := call.Fun.(*ast.SelectorExpr); ok && sel.Sel.Name == "Run" {
				if id, ok := sel.X.(*ast.Ident); ok && m != nil && b.pass.TypesInfo.Uses[id] == m {
					run = call
				}
			}
		}
		return true
	})
	if run == nil {
		return nil
	}
	name, edits, ok := b.importDist(fn.file)
	if !ok {
		return nil
	}
	edits = append(edits, analysis.TextEdit{Pos: run.Pos(), End: run.End(), NewText: []byte(name + "Main(" + m.Name() + ")")})
	return []analysis.SuggestedFix{{Message: "call dist.Main", TextEdits: edits}}
}

// wrapFix turns the body of a TestMain into the Run method of a wrapper, which only the test process
// calls. It is for a TestMain that uses its parameter once, to run the tests, and whose status is plain to see.
func (b *bootstrapPass) wrapFix(fn *function) []analysis.SuggestedFix {
	const wrapper = "withSetUp"
	info, body := b.pass.TypesInfo, fn.decl.Body
	m := info.Defs[paramIdent(fn.decl)]
	// The goroutines of dist outlast Run, and goleak would find them.
	if m == nil || len(body.List) == 0 || b.pass.Pkg.Scope().Lookup(wrapper) != nil || mentions(body, func(name string) bool { return name == "goleak" }) {
		return nil
	}
	edit := func(at analysis.Range, text string) analysis.TextEdit {
		return analysis.TextEdit{Pos: at.Pos(), End: at.End(), NewText: []byte(text)}
	}
	isM := func(x ast.Expr) bool { id, ok := x.(*ast.Ident); return ok && info.Uses[id] == m }
	var run *ast.CallExpr
	var edits []analysis.TextEdit
	exit, ends, plain := "", false, true
	ast.PreorderStack(body, nil, func(n ast.Node, stack []ast.Node) bool {
		own := !slices.ContainsFunc(stack, func(n ast.Node) bool { _, ok := n.(*ast.FuncLit); return ok })
		switch n := n.(type) {
		case *ast.ReturnStmt:
			plain = plain && !own
		case *ast.Ident:
			plain = plain && !isM(n)
		case *ast.CallExpr:
			sel, _ := n.Fun.(*ast.SelectorExpr)
			stmt, alone := stack[len(stack)-1].(*ast.ExprStmt)
			last := alone && stmt == body.List[len(body.List)-1]
			if run == nil && (sel != nil && sel.Sel.Name == "Run" && isM(sel.X) || b.distFunc(n) == "Main" && len(n.Args) == 1 && isM(n.Args[0])) {
				run, ends = n, ends || last
				text := m.Name() + ".M.Run()"
				if last {
					text = "return " + text
				}
				edits = append(edits, edit(n, text))
				return false
			}
			if callee := b.plainFunc(n.Fun); callee != nil && callee.FullName() == "os.Exit" && len(n.Args) == 1 && alone && own {
				exit, ends = types.ExprString(n.Fun), ends || last
				edits = append(edits, edit(span{n.Pos(), n.Args[0].Pos()}, "return "), edit(span{n.Args[0].End(), n.End()}, ""))
			}
		}
		return true
	})
	dist, imports, ok := b.importDist(fn.file)
	if run == nil || !ends || !plain || !ok {
		return nil
	}
	if exit == "" {
		if exit, ok = "os.Exit", b.importOS(fn.file, &imports); !ok {
			return nil
		}
	}
	head := fmt.Sprintf("{ %s(%sMain(%s{%s})) }\n\ntype %[3]s struct{ %[5]s }\n\nfunc (%[4]s %[3]s) Run() int {",
		exit, dist, wrapper, m.Name(), types.ExprString(fn.decl.Type.Params.List[0].Type))
	edits = slices.Concat(imports, []analysis.TextEdit{edit(span{body.Lbrace, body.Lbrace + 1}, head)}, edits)
	return []analysis.SuggestedFix{{Message: "move the statements into a wrapper for dist.Main", TextEdits: edits}}
}

// importOS adds the edit, if one is needed, after which f has package os under that name.
func (b *bootstrapPass) importOS(f *file, edits *[]analysis.TextEdit) bool {
	if _, obj := b.pass.TypesInfo.Scopes[f.syntax].LookupParent("os", token.NoPos); obj != nil {
		name, ok := obj.(*types.PkgName)
		return ok && name.Imported().Path() == "os"
	}
	if len(f.syntax.Imports) == 0 {
		return false
	}
	first := f.syntax.Decls[0].(*ast.GenDecl)
	pos, text := first.Pos(), "import \"os\"\n"
	if first.Lparen.IsValid() {
		pos, text = first.Lparen+1, "\n\t\"os\""
	}
	*edits = append(*edits, analysis.TextEdit{Pos: pos, End: pos, NewText: []byte(text)})
	return true
}

func paramIdent(decl *ast.FuncDecl) *ast.Ident {
	if names := decl.Type.Params.List[0].Names; len(names) == 1 {
		return names[0]
	}
	return nil
}

func paramName(decl *ast.FuncDecl) string {
	if id := paramIdent(decl); id != nil && id.Name != "_" {
		return id.Name
	}
	return "m"
}

// diverts is the fact that a function calls dist.Main.
type diverts struct {
	Late bool // and does something else before
}

func (*diverts) AFact() {}

func (d *diverts) String() string {
	if d.Late {
		return "calls dist.Main late"
	}
	return "calls dist.Main"
}

// undiverted is the fact that a TestMain does not begin with dist.Main.
type undiverted struct{}

func (*undiverted) AFact() {}

func (*undiverted) String() string { return "undiverted" }
