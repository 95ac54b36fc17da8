//go:build unix

package main

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// hookName is what an instrumented file imports the hook as.
const hookName = "_dist_hook"

// instrument returns the texts of a package's files with sites added; nil for a file without any. All
// code stays on its line. Errors in the code are left for the compiler to report.
func instrument(pkg string, names []string, archives map[string]string, hook string) ([][]byte, error) {
	fset := token.NewFileSet()
	texts, files := make([][]byte, len(names)), make([]*ast.File, len(names))
	for i, name := range names {
		name, err := filepath.Abs(name)
		if err != nil {
			return nil, err
		}
		if texts[i], err = os.ReadFile(name); err != nil {
			return nil, err
		}
		texts[i] = bytes.TrimPrefix(texts[i], []byte("\ufeff"))
		files[i], err = parser.ParseFile(fset, name, texts[i], parser.ParseComments|parser.SkipObjectResolution)
		// The scheduler cannot switch away from a goroutine that is pinned to its processor.
		if err != nil || bytes.Contains(texts[i], []byte("procPin")) {
			return nil, nil
		}
	}
	info := &types.Info{Uses: make(map[*ast.Ident]types.Object), Types: make(map[ast.Expr]types.TypeAndValue)}
	checker := types.Config{
		Error:    func(error) {},
		Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(archives[path]) }),
	}
	checker.Check(pkg, fset, files, info)

	seen := make(map[string]int)
	for i, f := range files {
		r := &rewriter{pkg: pkg, info: info, file: fset.File(f.Pos()), text: texts[i], seen: seen}
		if base := filepath.Base(names[i]); !strings.HasPrefix(base, "_cgo_") && base != "_testmain.go" {
			r.declarations(f)
		}
		texts[i] = r.apply(f, hook)
	}
	return texts, nil
}

// A rewriter collects the sites of one file.
type rewriter struct {
	pkg  string
	info *types.Info
	file *token.File
	text []byte
	seen map[string]int // the names of the package's sites so far

	function   string // the function that is being visited, as a stack trace names it
	insertions []insertion
	closings   []insertion         // follow all other insertions at their positions
	originals  map[string][]string // the lines of the files that line directives name
}

type insertion struct {
	at   token.Pos
	text string
}

func (r *rewriter) insert(at token.Pos, text string) {
	r.insertions = append(r.insertions, insertion{at, text})
}

func (r *rewriter) apply(f *ast.File, hook string) []byte {
	if r.insertions == nil {
		return nil
	}
	r.insert(f.Name.End(), fmt.Sprintf("; import %s %q", hookName, hook))
	r.insertions = append(r.insertions, r.closings...)
	slices.SortStableFunc(r.insertions, func(a, b insertion) int { return cmp.Compare(a.at, b.at) })
	out, copied := fmt.Appendf(nil, "//line %s:1:1\n", r.file.Name()), 0
	for _, in := range r.insertions {
		offset := r.file.Offset(in.at)
		out, copied = append(append(out, r.text[copied:offset]...), in.text...), offset
	}
	return append(out, r.text[copied:]...)
}

// restricted matches the directives of functions that must not call arbitrary code.
var restricted = regexp.MustCompile(`^//go:(nosplit|norace|nocheckptr|systemstack|nowritebarrier|uintptr)`)

func (r *rewriter) declarations(f *ast.File) {
	for _, d := range f.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			if d.Body != nil && (d.Doc == nil || !slices.ContainsFunc(d.Doc.List, func(c *ast.Comment) bool { return restricted.MatchString(c.Text) })) {
				r.function = receiver(d) + d.Name.Name
				r.visit(d.Body)
			}
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				if v, ok := spec.(*ast.ValueSpec); ok {
					r.function = v.Names[0].Name
					r.visit(v)
				}
			}
		}
	}
}

// receiver returns "(*T).", "T." or "", without type parameters.
func receiver(d *ast.FuncDecl) string {
	if d.Recv == nil || len(d.Recv.List) == 0 {
		return ""
	}
	name, _, _ := strings.Cut(types.ExprString(ast.Unparen(d.Recv.List[0].Type)), "[")
	if strings.HasPrefix(name, "*") {
		name = "(" + name + ")"
	}
	return name + "."
}

// visit adds the sites of all statements below a node, those of function literals included.
func (r *rewriter) visit(root ast.Node) {
	ast.Inspect(root, func(n ast.Node) bool {
		var list []ast.Stmt
		switch n := n.(type) {
		case *ast.BlockStmt:
			list = n.List
		case *ast.CaseClause:
			list = n.Body
		case *ast.CommClause:
			what := "default"
			if list = n.Body; n.Comm != nil {
				what = "case " + r.source(n.Comm)
			}
			r.insert(n.Colon+1, r.call(n, "after", what)+";")
		}
		for _, s := range list {
			r.statement(s)
		}
		return true
	})
}

// statement adds the sites for a statement's own operations, excluding its nested blocks.
func (r *rewriter) statement(s ast.Stmt) {
	start := s.Pos() // before its labels, which have to stay with a loop
	for {
		labeled, ok := s.(*ast.LabeledStmt)
		if !ok {
			break
		}
		s = labeled.Stmt
	}
	before := func(n ast.Node, what string) { r.insert(start, r.call(n, "before", what)+";") }
	after := func(n ast.Node, what string) { r.insert(s.End(), ";"+r.call(n, "after", what)) }
	switch s := s.(type) {
	case *ast.CaseClause, *ast.CommClause, *ast.BlockStmt:
		return
	case *ast.SelectStmt:
		before(s, "select")
		return
	case *ast.GoStmt:
		after(s, "go "+r.source(s.Call.Fun))
		return
	case *ast.DeferStmt:
		if r.classify(s.Call)&releases != 0 { // the site is deferred earlier, so it runs later
			r.insert(start, "defer "+r.call(s, "after", "deferred "+r.source(s.Call))+";")
		}
		return
	case *ast.RangeStmt:
		if t := r.info.TypeOf(s.X); t != nil {
			if _, ok := t.Underlying().(*types.Chan); ok {
				r.insert(s.Body.Lbrace+1, r.call(s, "after", "range "+r.source(s.X))+";")
			}
		}
	}

	var first, last ast.Node
	var opens []insertion
	end := s.End()
	if s, ok := s.(*ast.IfStmt); ok {
		end = s.Body.Pos() // no statement can stand before an "else if"
	}
	ast.Inspect(s, func(n ast.Node) bool {
		switch n.(type) {
		case *ast.BlockStmt, *ast.FuncLit:
			return false
		}
		e := r.classify(n)
		if e&acquires != 0 && first == nil && n.Pos() < end {
			first = n
			before(n, r.source(n))
		}
		// The race window of x.Store(x.Load() + 1) is inside the statement.
		if call, ok := n.(*ast.CallExpr); ok && e&releases != 0 && r.hasOneValue(call) {
			opens = append(opens, insertion{n.Pos(), hookName + ".After("})
			opens = append(opens, r.nameVariable(call)...)
			r.insert(n.End(), ","+r.arguments(n, "after", r.source(n))+")")
		} else if e&releases != 0 && last == nil {
			last = n
		}
		return true
	})
	if last != nil && r.fallsThrough(s) {
		if call, ok := last.(*ast.CallExpr); ok {
			opens = append(opens, r.nameVariable(call)...)
		}
		after(last, r.source(last))
	}
	// These are inserted after the site that precedes the statement, which may have the same position.
	r.insertions = append(r.insertions, opens...)
}

// nameVariable passes the variable of an atomic operation through the hook, so that a simulation learns its address. It returns the
// text that opens that call. It does nothing for any other operation, or if the variable has no plain pointer.
func (r *rewriter) nameVariable(call *ast.CallExpr) []insertion {
	selector, ok := ast.Unparen(call.Fun).(*ast.SelectorExpr)
	if !ok {
		return nil
	}
	callee, ok := r.info.Uses[selector.Sel].(*types.Func)
	if !ok || callee.Pkg() == nil || !strings.HasSuffix(callee.Pkg().Path(), "/atomic") {
		return nil
	}
	variable, open := selector.X, hookName+".Atomic("
	if callee.Signature().Recv() == nil && len(call.Args) > 0 {
		variable = call.Args[0]
	}
	operand := r.info.Types[variable]
	if operand.Type == nil || !operand.IsValue() {
		return nil
	}
	if _, isPointer := types.Unalias(operand.Type).(*types.Pointer); !isPointer {
		if _, isStruct := operand.Type.Underlying().(*types.Struct); !isStruct || !operand.Addressable() || variable != selector.X {
			return nil
		}
		open += "&"
	}
	// An operation within the variable's expression has its own parenthesis there, and has to close it first.
	r.closings = append(r.closings, insertion{variable.End(), ")"})
	return []insertion{{variable.Pos(), open}}
}

func (r *rewriter) hasOneValue(call *ast.CallExpr) bool {
	t := r.info.TypeOf(call)
	_, tuple := t.(*types.Tuple)
	return t != nil && !tuple && t != types.Typ[types.Invalid]
}

// fallsThrough reports whether another statement may follow s, even at the end of a function.
func (r *rewriter) fallsThrough(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.ExprStmt:
		call, ok := ast.Unparen(s.X).(*ast.CallExpr)
		return !ok || r.source(call.Fun) != "panic"
	case *ast.AssignStmt, *ast.SendStmt, *ast.DeclStmt, *ast.IncDecStmt:
		return true
	}
	return false
}

// An effect says on which side of an operation another goroutine may get ahead.
type effect int

const (
	acquires effect = 1 << iota // before it
	releases                    // after it
)

func (r *rewriter) classify(n ast.Node) effect {
	switch n := n.(type) {
	case *ast.SendStmt:
		return acquires | releases
	case *ast.UnaryExpr:
		if n.Op == token.ARROW {
			return acquires | releases
		}
	case *ast.CallExpr:
		return r.classifyCall(n)
	}
	return 0
}

func (r *rewriter) classifyCall(call *ast.CallExpr) effect {
	if r.info.Types[call.Fun].IsType() { // a conversion
		return 0
	}
	name, _ := ast.Unparen(call.Fun).(*ast.Ident)
	if selector, ok := ast.Unparen(call.Fun).(*ast.SelectorExpr); ok {
		// Match by name, to include the locks of other packages.
		switch name = selector.Sel; name.Name {
		case "Lock", "RLock", "TryLock", "TryRLock":
			return acquires
		case "Unlock", "RUnlock":
			return releases
		}
		if r.source(selector.X) == "_cover_atomic_" { // the counters of -cover
			return 0
		}
	}
	switch callee := r.info.Uses[name].(type) {
	case *types.Builtin:
		if callee.Name() == "close" {
			return acquires | releases
		}
	case *types.Func:
		if pkg := callee.Pkg(); pkg != nil && !strings.HasPrefix(callee.Name(), "New") {
			isSync := pkg.Path() == "sync" && callee.Signature().Recv() != nil && !strings.Contains(callee.FullName(), "sync.Pool)")
			if isSync || strings.HasSuffix(pkg.Path(), "/atomic") {
				return acquires | releases
			}
		}
	}
	return 0
}

// maxSource is how many characters of an operation go into the name of its site.
const maxSource = 60

// source returns the beginning of a node's text, in one line. Of a function literal only "func" counts,
// so that names do not change with its body.
func (r *rewriter) source(n ast.Node) string {
	text := string(r.text[r.file.Offset(n.Pos()):r.file.Offset(n.End())])
	if before, _, found := strings.Cut(text, "func("); found {
		text = before + "func"
	}
	line := []rune(strings.Join(strings.Fields(text), " "))
	if len(line) > maxSource {
		line = append(line[:maxSource], '…')
	}
	return string(line)
}

func (r *rewriter) call(n ast.Node, side, what string) string {
	return hookName + ".Site(" + r.arguments(n, side, what) + ")"
}

// arguments returns the ID and the description of a new site. Package preempt reads the description.
func (r *rewriter) arguments(n ast.Node, side, what string) string {
	pkg := r.pkg
	if strings.HasPrefix(filepath.Base(pkg), "distsim_") { // a program that is linked into a simulation
		pkg = "main"
	}
	name := fmt.Sprintf("%s.%s: %s %s", pkg, r.function, side, what)
	if r.seen[name]++; r.seen[name] > 1 {
		name += fmt.Sprintf(" #%d", r.seen[name])
	}
	id := fnv.New32a()
	io.WriteString(id, name)
	at := r.file.Position(n.Pos())
	description := fmt.Sprintf("\x00\x01site\x02%08x\t%s\t%s\t%s\t%d\t%s\n", id.Sum32(), r.pkg, name, filepath.Base(at.Filename), at.Line, r.line(at))
	return fmt.Sprintf("%#x,%q", id.Sum32(), description)
}

// line returns a line as its author wrote it, before cgo and the coverage tool.
func (r *rewriter) line(at token.Position) string {
	if r.originals[at.Filename] == nil {
		text, _ := os.ReadFile(at.Filename)
		if r.originals == nil {
			r.originals = make(map[string][]string)
		}
		r.originals[at.Filename] = strings.Split(string(text), "\n")
	}
	if lines := r.originals[at.Filename]; at.Line <= len(lines) {
		return fmt.Sprintf("%.*s", 3*maxSource, strings.Join(strings.Fields(lines[at.Line-1]), " "))
	}
	return ""
}
