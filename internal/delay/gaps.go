package delay

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"slices"
	"strings"
)

// This file finds the gaps of a file.

// A File is a file of Go source.
type File struct {
	Path string // as the go command names it

	text   []byte
	syntax *ast.File
	tokens *token.File
	gaps   []Gap // those of outer blocks first
}

// A Gap is a place between two statements, or at either end of a block.
type Gap struct {
	File *File

	at         token.Pos // just after the statement, the brace or the colon that precedes it
	prev, next ast.Stmt  // either may be nil
	owner      ast.Node  // the block or the clause
	function   string    // the declaration that contains it: "(*Store).Put"
	isDeferred bool      // the delay comes when the function returns
}

// ReadFile parses a file, whose text is in another if an overlay says so.
func ReadFile(path, actual string) (*File, error) {
	text, err := os.ReadFile(actual)
	if err != nil {
		return nil, err
	}
	files := token.NewFileSet()
	syntax, err := parser.ParseFile(files, path, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	f := &File{Path: path, text: text, syntax: syntax, tokens: files.File(syntax.Pos())}
	if bytes.Contains(text, []byte("procPin")) { // a goroutine must not block while it is pinned to its processor
		return f, nil
	}
	for _, d := range syntax.Decls {
		if function, ok := d.(*ast.FuncDecl); !ok {
			f.addGaps(d, "")
		} else if !isRestricted(function) {
			f.addGaps(d, nameOf(function))
		}
	}
	return f, nil
}

// isRestricted reports whether a directive may forbid a function to call others.
func isRestricted(d *ast.FuncDecl) bool {
	return d.Doc != nil && slices.ContainsFunc(d.Doc.List, func(c *ast.Comment) bool {
		return strings.HasPrefix(c.Text, "//go:") && c.Text != "//go:noinline"
	})
}

func nameOf(d *ast.FuncDecl) string {
	if d.Recv == nil || len(d.Recv.List) == 0 {
		return d.Name.Name
	}
	receiver, _, _ := strings.Cut(types.ExprString(d.Recv.List[0].Type), "[")
	if strings.HasPrefix(receiver, "*") {
		return fmt.Sprintf("(%s).%s", receiver, d.Name.Name)
	}
	return receiver + "." + d.Name.Name
}

func (f *File) addGaps(d ast.Decl, function string) {
	add := func(owner ast.Node, opening token.Pos, list []ast.Stmt) {
		g := Gap{File: f, at: opening + 1, owner: owner, function: function}
		for _, s := range list {
			g.next = s
			f.gaps = append(f.gaps, g)
			g.at, g.prev, g.next = s.End(), s, nil
		}
		if g.prev == nil || mayPrecedeAnother(g.prev) {
			f.gaps = append(f.gaps, g)
		}
	}
	hasClauses := make(map[*ast.BlockStmt]bool)
	ast.Inspect(d, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SwitchStmt:
			hasClauses[n.Body] = true
		case *ast.TypeSwitchStmt:
			hasClauses[n.Body] = true
		case *ast.SelectStmt:
			hasClauses[n.Body] = true
		case *ast.BlockStmt:
			if !hasClauses[n] {
				add(n, n.Lbrace, n.List)
			}
		case *ast.CaseClause:
			add(n, n.Colon, n.Body)
		case *ast.CommClause:
			add(n, n.Colon, n.Body)
		}
		return true
	})
}

// mayPrecedeAnother reports whether a function still compiles if the last statement of a block gets a successor.
func mayPrecedeAnother(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.ExprStmt:
		call, ok := ast.Unparen(s.X).(*ast.CallExpr)
		return !ok || types.ExprString(call.Fun) != "panic"
	case *ast.AssignStmt, *ast.SendStmt, *ast.IncDecStmt, *ast.DeclStmt, *ast.GoStmt, *ast.DeferStmt, *ast.RangeStmt:
		return true
	}
	return false
}

// line returns the line of a position, whatever the file's line directives say.
func (f *File) line(at token.Pos) int { return f.tokens.PositionFor(at, false).Line }

// deferred returns the gap for a delay that comes before the calls that have been deferred until then, and after the later ones.
func (g Gap) deferred() Gap {
	g.isDeferred = true
	return g
}

// GapsAt returns the gaps that come closest to a moment just before or just after an operation in some line, the likeliest first.
func (f *File) GapsAt(line int, isAfter bool) []Gap {
	var own ast.Stmt // the innermost that has the line
	for _, g := range f.gaps {
		if g.next != nil && f.line(g.next.Pos()) <= line && line <= f.line(g.next.End()) && g.hasOwnLine() {
			own = g.next
		}
	}
	before := f.gapsWhere(func(g Gap) bool { return own != nil && g.next == own })
	after := f.gapsWhere(func(g Gap) bool { return own != nil && g.prev == own })
	start, end := f.endsOfFunction(line)
	switch own := own.(type) {
	case *ast.DeferStmt:
		if line == f.line(own.Pos()) {
			before, after = deferAll(after), deferAll(before)
		}
	case *ast.ReturnStmt: // the operation is a part of it, or has been deferred
		after = deferAll(start)
	case *ast.IfStmt:
		after = append(f.gapsWhere(func(g Gap) bool { return g.owner == own.Body && g.prev == nil }), after...)
	case *ast.RangeStmt:
		after = f.gapsWhere(func(g Gap) bool { return g.owner == own.Body && g.prev == nil })
	}
	if start != nil && line == f.line(start[0].owner.End()) { // a deferred call has the line of the closing brace
		before, after = end, deferAll(start)
	}
	if inCase := f.gapsWhere(func(g Gap) bool { return g.beginsCase() && f.line(g.owner.Pos()) == line }); inCase != nil {
		after = inCase
	}
	if isAfter {
		return append(after, before...)
	}
	return append(before, after...)
}

// gapsWhere returns the gaps with some property, of those at which a line can be inserted.
func (f *File) gapsWhere(is func(Gap) bool) (gaps []Gap) {
	for _, g := range f.gaps {
		if is(g) && g.hasOwnLine() {
			gaps = append(gaps, g)
		}
	}
	return gaps
}

// endsOfFunction returns the first and the last gap of the innermost function that has a line. Each is nil if there is none.
func (f *File) endsOfFunction(line int) (start, end []Gap) {
	var body *ast.BlockStmt
	ast.Inspect(f.syntax, func(n ast.Node) bool {
		var own *ast.BlockStmt
		switch n := n.(type) {
		case *ast.FuncDecl:
			own = n.Body
		case *ast.FuncLit:
			own = n.Body
		}
		if own != nil && f.line(own.Pos()) < line && line <= f.line(own.End()) {
			body = own
		}
		return true
	})
	start = f.gapsWhere(func(g Gap) bool { return g.owner == body && g.prev == nil })
	return start, f.gapsWhere(func(g Gap) bool { return g.owner == body && g.next == nil })
}

func deferAll(gaps []Gap) (deferred []Gap) {
	for _, g := range gaps {
		deferred = append(deferred, g.deferred())
	}
	return deferred
}

// beginsCase reports whether the gap follows the choice of a select.
func (g Gap) beginsCase() bool {
	_, isCase := g.owner.(*ast.CommClause)
	return isCase && g.prev == nil
}

// hasOwnLine reports whether a line can be inserted at the gap.
func (g Gap) hasOwnLine() bool { return g.File.endsLine(g.at) }

// endsLine reports whether only a comment follows a position in its line.
func (f *File) endsLine(at token.Pos) bool {
	rest, _, hasNewline := bytes.Cut(f.text[f.tokens.Offset(at):], []byte("\n"))
	rest = bytes.TrimSpace(rest)
	return hasNewline && (len(rest) == 0 || bytes.HasPrefix(rest, []byte("//")))
}
