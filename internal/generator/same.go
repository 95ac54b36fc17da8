package generator

import (
	"bytes"
	"go/ast"
	"go/build/constraint"
	"go/parser"
	goscanner "go/scanner"
	"go/token"
	"path"
	"slices"
	"strings"
)

// sameCode reports whether two sources are equivalent to the compiler. It ignores formatting, the
// grouping of imports, and comments, which a repository's tools may change: goimports -local,
// golines, a license header.
func sameCode(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, ok := codeOf(a)
	y, okToo := codeOf(b)
	return ok && okToo && slices.Equal(x, y)
}

// codeOf returns the parts of a source that matter to the compiler: the build constraint, the
// sorted imports, and the remaining tokens. ok is false if text does not parse.
func codeOf(text []byte) (code []string, ok bool) {
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, "", text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, false
	}
	for _, group := range f.Comments {
		for _, c := range group.List {
			if x, err := constraint.Parse(c.Text); err == nil && c.Pos() < f.Package && constraint.IsGoBuild(c.Text) {
				code = append(code, x.String())
			}
		}
	}
	code = append(code, f.Name.Name)
	var imports []string
	for _, spec := range f.Imports {
		name := strings.Trim(spec.Path.Value, "\"`")
		if spec.Name != nil && spec.Name.Name != path.Base(name) {
			name = spec.Name.Name + " " + name
		}
		imports = append(imports, name)
	}
	slices.Sort(imports)
	code = append(code, imports...)

	end := f.Name.End()
	for _, d := range f.Decls {
		if d, ok := d.(*ast.GenDecl); ok && d.Tok == token.IMPORT {
			end = d.End()
		}
	}
	rest := text[fset.Position(end).Offset:]
	var s goscanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(rest)), rest, nil, 0)
	for {
		_, tok, lit := s.Scan()
		switch tok {
		case token.EOF:
			return code, true
		case token.RPAREN, token.RBRACE, token.RBRACK:
			// A list that spans several lines has a trailing comma.
			if last := len(code) - 1; code[last] == "," || code[last] == ";" {
				code = code[:last]
			}
		}
		if tok.IsLiteral() {
			code = append(code, lit)
		} else {
			code = append(code, tok.String())
		}
	}
}
