//go:build linux

package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// This file makes the functions of a package run as the embedded node that they work on, if the test calls them: see sim_calls.go. That is
// the node that has allocated the receiver or an argument, or has created a function literal. Only the syntax is read, so that all
// dependencies are cheap to edit. All code stays on its line.

// embedFile is added to each package that is edited.
const embedFile = `package %s

import _ "unsafe"

//go:linkname _dist_enter runtime.simEnter
//go:noescape
func _dist_enter(pointer interface{}, callee uint8) uint64

//go:linkname _dist_enterLiteral runtime.simEnterLiteral
func _dist_enterLiteral(incarnation uint16) uint64

//go:linkname _dist_leave runtime.simLeave
//go:noescape
func _dist_leave(saved uint64, err *error)

//go:linkname _dist_lifeOfCaller runtime.simIncarnationOfCaller
func _dist_lifeOfCaller() uint16

//go:linkname _dist_defersCleanup runtime.simDefersCleanup
func _dist_defersCleanup() bool

//go:linkname _dist_beginCleanup runtime.simBeginCleanup
func _dist_beginCleanup()

//go:linkname _dist_endCleanup runtime.simEndCleanup
func _dist_endCleanup()
`

// A callee describes a function. It has the values of the runtime's simCallee.
type callee uint8

const (
	ofTestFile callee = 1 << iota
	hasResults
	isMethod
	hasError
)

// restricted matches the directives of functions that must not call arbitrary code.
var restricted = regexp.MustCompile(`^//go:(nosplit|norace|nocheckptr|systemstack|nowritebarrier|uintptr)`)

// editForEmbedding edits the files of a package, and returns them with embedFile. Errors in the code are left for the compiler to report.
func editForEmbedding(pkg string, _ target, files []*file) ([]*file, error) {
	if filepath.Base(files[0].path) == "_testmain.go" {
		return files, nil
	}
	if pkg == "golang.org/x/net/http2" {
		files = splitPool(files)
	}
	e := &embedder{fset: token.NewFileSet(), types: make(map[string]ast.Expr)}
	var parsed []*ast.File
	for _, f := range files {
		f.text = strings.TrimPrefix(f.text, "\ufeff")
		syntax, err := parser.ParseFile(e.fset, f.path, f.text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return files, nil
		}
		e.noteTypes(syntax)
		parsed = append(parsed, syntax)
	}
	for i, f := range files {
		e.edit(f, parsed[i])
	}
	added := &file{filepath.Join(filepath.Dir(files[0].path), "dist_embed.go"), fmt.Sprintf(embedFile, parsed[0].Name.Name), true}
	return append(files, added), nil
}

// splitPool applies http2PoolEdits to a release of x/net that has their anchors. In any other, the nodes share connections, which a
// trial with a fault reports.
func splitPool(files []*file) []*file {
	var copies []*file
	for _, f := range files {
		copies = append(copies, new(*f))
	}
	if apply(http2PoolEdits, "", copies) != nil {
		return files
	}
	return append(copies, addedTo("net/http/internal/http2", filepath.Dir(files[0].path))...)
}

// An embedder edits one package.
type embedder struct {
	fset    *token.FileSet
	types   map[string]ast.Expr // those that the package declares
	changes []change            // of the current file
}

// A change replaces the text from one position up to another.
type change struct {
	from, to token.Pos
	text     string
}

func (e *embedder) insert(at token.Pos, text string) {
	e.changes = append(e.changes, change{at, at, text})
}

func (e *embedder) noteTypes(f *ast.File) {
	for _, d := range f.Decls {
		if d, ok := d.(*ast.GenDecl); ok && d.Tok == token.TYPE {
			for _, spec := range d.Specs {
				e.types[spec.(*ast.TypeSpec).Name.Name] = spec.(*ast.TypeSpec).Type
			}
		}
	}
}

func (e *embedder) edit(f *file, syntax *ast.File) {
	e.changes = nil
	isTest := strings.HasSuffix(f.path, "_test.go")
	for _, d := range syntax.Decls {
		fn, ok := d.(*ast.FuncDecl)
		if ok && (fn.Body == nil || fn.Doc != nil && slices.ContainsFunc(fn.Doc.List, func(c *ast.Comment) bool { return restricted.MatchString(c.Text) })) {
			continue
		}
		if ok {
			e.editFunction(fn, isTest)
		}
		if ok && !isTest { // a literal of the test's is the test's, wherever it was created
			e.editLiterals(fn.Body)
		}
		e.editDefers(d)
	}
	slices.SortStableFunc(e.changes, func(a, b change) int { return cmp.Compare(a.from, b.from) })
	var text strings.Builder
	copied, offset := 0, e.fset.File(syntax.Pos()).Offset
	for _, c := range e.changes {
		text.WriteString(f.text[copied:offset(c.from)] + c.text)
		copied = offset(c.to)
	}
	f.text, f.changed = text.String()+f.text[copied:], f.changed || e.changes != nil
}

// editFunction tries the receiver, or else the pointers to the package's own structs among the receiver's fields and the parameters. A
// function without a receiver in a test file is a client of the servers that it gets.
func (e *embedder) editFunction(fn *ast.FuncDecl, isTest bool) {
	if !mayAct(fn.Body) || isTest && fn.Recv == nil {
		return
	}
	var kind callee
	if isTest {
		kind |= ofTestFile
	}
	if fn.Type.Results.NumFields() > 0 {
		kind |= hasResults
	}
	if e.endsInError(fn.Type.Results) {
		kind |= hasError
	}
	var pointers []string
	if fn.Recv != nil && len(fn.Recv.List) == 1 {
		receiver := fn.Recv.List[0]
		if _, isPointer := ast.Unparen(receiver.Type).(*ast.StarExpr); isPointer {
			pointers, kind = []string{e.nameReceiver(receiver)}, kind|isMethod
		} else if fields := e.ownPointers(e.fieldsOf(receiver.Type), true); fields != nil {
			name := e.nameReceiver(receiver)
			for _, field := range fields {
				pointers = append(pointers, name+"."+field)
			}
		}
	}
	if kind&(isMethod|ofTestFile) == 0 {
		pointers = append(pointers, e.ownPointers(fn.Type.Params, false)...)
	}
	var calls []string
	for _, p := range pointers {
		calls = append(calls, fmt.Sprintf("_dist_enter(%s, %d)", p, kind))
	}
	e.enter(fn.Type, fn.Body, calls)
}

// editLiterals lets the literals that a function may hand out remember the incarnation that has created them.
func (e *embedder) editLiterals(body *ast.BlockStmt) {
	declare := len(e.changes) // after the function's own entry, which may change the incarnation
	e.insert(body.Lbrace+1, "")
	isCalled := make(map[ast.Expr]bool)
	ast.Inspect(body, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok {
			isCalled[call.Fun] = true
		}
		literal, ok := n.(*ast.FuncLit)
		if !ok {
			return true
		}
		if !isCalled[literal] && mayAct(literal.Body) {
			e.changes[declare].text = "_dist_life := _dist_lifeOfCaller();"
			e.enter(literal.Type, literal.Body, []string{"_dist_enterLiteral(_dist_life)"})
		}
		e.editLiterals(literal.Body)
		return false
	})
}

// editDefers tells the runtime when a function without results runs a deferred call: see sim_cleanups.go.
func (e *embedder) editDefers(d ast.Decl) {
	ast.PreorderStack(d, nil, func(n ast.Node, around []ast.Node) bool {
		if s, ok := n.(*ast.DeferStmt); ok && innermostFunction(around).Results.NumFields() == 0 {
			e.insert(s.Pos(), "{ _dist_isCleanup := _dist_defersCleanup(); if _dist_isCleanup { defer _dist_endCleanup() }; ")
			e.insert(s.End(), "; if _dist_isCleanup { defer _dist_beginCleanup() } }")
		}
		return true
	})
}

// innermostFunction returns the signature of the last function among some nodes. There has to be one.
func innermostFunction(nodes []ast.Node) *ast.FuncType {
	for _, n := range slices.Backward(nodes) {
		switch n := n.(type) {
		case *ast.FuncLit:
			return n.Type
		case *ast.FuncDecl:
			return n.Type
		}
	}
	return nil
}

// enter begins a body with the first of some calls whose result is not 0.
func (e *embedder) enter(signature *ast.FuncType, body *ast.BlockStmt, calls []string) {
	if calls == nil {
		return
	}
	text := "_dist_saved := " + calls[0] + ";"
	for _, call := range calls[1:] {
		text += "if _dist_saved == 0 { _dist_saved = " + call + " };"
	}
	e.insert(body.Lbrace+1, text+"if _dist_saved != 0 { defer _dist_leave(_dist_saved, "+e.nameError(signature.Results)+") };")
}

// nameReceiver returns the name of a receiver, and gives it one if necessary.
func (e *embedder) nameReceiver(receiver *ast.Field) string {
	const name = "_dist_receiver"
	if receiver.Names == nil {
		e.insert(receiver.Type.Pos(), name+" ")
		return name
	}
	return e.rename(receiver.Names[0], name)
}

// rename replaces a blank identifier, and returns the name that it has then.
func (e *embedder) rename(id *ast.Ident, name string) string {
	if id.Name != "_" {
		return id.Name
	}
	e.changes = append(e.changes, change{id.Pos(), id.End(), name})
	return name
}

// endsInError reports whether the last result is an error.
func (e *embedder) endsInError(results *ast.FieldList) bool {
	if results.NumFields() == 0 {
		return false
	}
	id, ok := results.List[len(results.List)-1].Type.(*ast.Ident)
	return ok && id.Name == "error" && e.types["error"] == nil
}

// nameError returns the address of the last result if that is an error, and otherwise "nil". It names the results if necessary.
func (e *embedder) nameError(results *ast.FieldList) string {
	const name = "_dist_err"
	if !e.endsInError(results) {
		return "nil"
	}
	last := results.List[len(results.List)-1]
	if last.Names != nil {
		return "&" + e.rename(last.Names[len(last.Names)-1], name)
	}
	if !results.Opening.IsValid() {
		e.insert(last.Pos(), "(")
		e.insert(last.End(), ")")
	}
	for _, result := range results.List[:len(results.List)-1] {
		e.insert(result.Pos(), "_ ")
	}
	e.insert(last.Pos(), name+" ")
	return "&" + name
}

// typeName returns the name of a type of this package, without type arguments, or "".
func typeName(t ast.Expr) string {
	switch t := ast.Unparen(t).(type) {
	case *ast.Ident:
		return t.Name
	case *ast.IndexExpr:
		return typeName(t.X)
	case *ast.IndexListExpr:
		return typeName(t.X)
	}
	return ""
}

// fieldsOf returns the fields of a struct that the package declares, or nil.
func (e *embedder) fieldsOf(t ast.Expr) *ast.FieldList {
	if s, ok := e.types[typeName(t)].(*ast.StructType); ok {
		return s.Fields
	}
	return nil
}

// ownPointers returns the names of the fields or parameters that point to a struct of this package.
func (e *embedder) ownPointers(list *ast.FieldList, areFields bool) (names []string) {
	if list == nil {
		return nil
	}
	for _, field := range list.List {
		pointer, ok := field.Type.(*ast.StarExpr)
		if !ok || e.fieldsOf(pointer.X) == nil {
			continue
		}
		if field.Names == nil && areFields { // it is embedded
			names = append(names, typeName(pointer.X))
		}
		for _, id := range field.Names {
			if id.Name != "_" {
				names = append(names, id.Name)
			}
		}
	}
	return names
}

// harmless has the built-in functions and conversions that neither allocate an object nor wait.
var harmless = strings.Fields(`len cap min max copy delete clear append panic string bool byte rune int int8 int16 int32 int64
	uint uint8 uint16 uint32 uint64 uintptr float32 float64`)

// mayAct reports whether it can matter which node runs a body. The others stay as cheap as they are.
func mayAct(body *ast.BlockStmt) bool {
	for n := range ast.Preorder(body) {
		switch n := n.(type) {
		case *ast.CallExpr:
			if id, ok := n.Fun.(*ast.Ident); !ok || !slices.Contains(harmless, id.Name) {
				return true
			}
		case *ast.UnaryExpr:
			if _, isLiteral := n.X.(*ast.CompositeLit); isLiteral || n.Op == token.ARROW {
				return true
			}
		case *ast.SendStmt, *ast.FuncLit:
			return true
		}
	}
	return false
}
