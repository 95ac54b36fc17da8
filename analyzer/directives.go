package analyzer

import (
	"cmp"
	"go/ast"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/directive"
	"github.com/distkit/dist/internal/generator/vet"
	"github.com/distkit/dist/requirement"
)

// A statement is what the directives above one test, or above a package clause, say.
type statement struct {
	requirement.Requirement
	directives []*directive.Directive
}

// at returns the place of all the directives.
func (s *statement) at() span {
	return span{s.directives[0].Pos, s.directives[len(s.directives)-1].End}
}

// find returns the place of a word that is said about a group, or about the test. It is that
// of all the directives if none has the word.
func (s *statement) find(group, word string) (at span, found bool) {
	for _, d := range s.directives {
		if w, ok := d.Find(word); ok && (group == "" || group == cmp.Or(d.Group, d.Requirement.Program)) {
			return span{w.Pos, w.End}, true
		}
	}
	return s.at(), false
}

// state puts together what the directives at one place say, and reports what does not fit.
func (p *planPass) state(s *statement) {
	if s == nil {
		return
	}
	var errs []*directive.Error
	s.Requirement, errs = directive.Together(s.directives)
	for _, e := range errs {
		p.report(vet.Code(e.Code), span{e.Pos, e.End}, fixOf(e), "%s", e.Message)
	}
}

// readDirectives finds the directives in one file, gives them to the tests they
// belong to, and reports what is wrong with them.
func (p *planPass) readDirectives(f *file) {
	if f.generated {
		return
	}
	for _, group := range f.syntax.Comments {
		for _, c := range group.List {
			d, errs := directive.Parse(c.Slash, c.Text)
			if d == nil {
				continue
			}
			// A near miss where the directive itself would not be right is prose, and so
			// is one of which somebody says so.
			if d.NearMiss && (!f.test || p.silenced(vet.NearMiss, d.Pos)) {
				continue
			}
			for _, e := range errs {
				p.report(vet.Code(e.Code), span{e.Pos, e.End}, fixOf(e), "%s", e.Message)
			}
			p.place(f, group, d)
		}
	}
	if p.def != nil && p.fileOf(p.def.at().pos) == f {
		p.state(p.def)
	}
	for _, decl := range f.syntax.Decls {
		if decl, ok := decl.(*ast.FuncDecl); ok {
			p.state(p.byDecl[decl].stated)
		}
	}
}

// fixOf is the fix that the parser has for a mistake.
func fixOf(e *directive.Error) []analysis.SuggestedFix {
	if e.Fix == "" {
		return nil
	}
	return replace("write "+strings.TrimSpace(e.Fix), span{e.Pos, e.End}, e.Fix)
}

// place gives d to the test, or the package, that it stands above.
func (p *planPass) place(f *file, group *ast.CommentGroup, d *directive.Directive) {
	at := span{d.Pos, d.End}
	if !f.test {
		p.report(vet.Misplaced, at, nil, "misplaced dist directive: only valid in a _test.go file, above a test or the package clause")
		return
	}
	if group.End() <= f.syntax.Package {
		switch {
		case slices.Contains(p.ignored, f):
			// The default of another build.
		case p.def == nil:
			p.def = &statement{directives: []*directive.Directive{d}}
		case p.fileOf(p.def.at().pos) != f:
			first := p.def.at()
			p.reportRelated(vet.SecondDirective, at, []analysis.RelatedInformation{{Pos: first.pos, End: first.end, Message: "the first is here"}}, nil,
				"the package already has a dist directive, in %s", filepath.Base(p.pass.Fset.Position(first.pos).Filename))
		default:
			p.def.directives = append(p.def.directives, d)
		}
		return
	}
	for _, decl := range f.syntax.Decls {
		decl, ok := decl.(*ast.FuncDecl)
		if !ok || decl.Doc != group {
			continue
		}
		fn := p.byDecl[decl]
		switch {
		case fn.kind == 0:
			p.report(vet.Misplaced, at, nil, "misplaced dist directive: %s is not a test, benchmark or fuzz target", decl.Name.Name)
		case fn.stated == nil:
			fn.stated = &statement{directives: []*directive.Directive{d}}
		default:
			fn.stated.directives = append(fn.stated.directives, d)
		}
		return
	}
	if d.NearMiss {
		return // one finding is enough
	}
	if next := p.testBelow(f, group); next != nil {
		to := next.Pos()
		if next.Doc != nil {
			to = next.Doc.Pos()
		}
		p.report(vet.Misplaced, at, replace("join it to the test's comment", span{group.End(), to}, "\n"),
			"misplaced dist directive: a blank line separates it from %s", next.Name.Name)
		return
	}
	p.report(vet.Misplaced, at, nil, "misplaced dist directive: only valid in the doc comment of a test, or above the package clause")
}

// testBelow returns the test whose declaration follows group, with nothing
// but blank lines between.
func (p *planPass) testBelow(f *file, group *ast.CommentGroup) *ast.FuncDecl {
	for _, decl := range f.syntax.Decls {
		if decl.End() <= group.Pos() {
			continue
		}
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || p.byDecl[fn].kind == 0 || fn.Pos() < group.End() {
			return nil
		}
		to := fn.Pos()
		if fn.Doc != nil {
			to = fn.Doc.Pos()
		}
		for _, g := range f.syntax.Comments {
			if g.Pos() > group.Pos() && g.Pos() < to {
				return nil
			}
		}
		return fn
	}
	return nil
}
