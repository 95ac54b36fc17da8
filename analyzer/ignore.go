package analyzer

import (
	"bytes"
	"go/ast"
	"go/token"

	"github.com/distkit/dist/internal/directive"
	"github.com/distkit/dist/internal/generator/vet"
)

// An ignore is a //dist:ignore comment, with the range of lines whose findings it suppresses. If
// the comment follows code, that is its own line. Otherwise it is the lines of its comment group,
// and the next line.
type ignore struct {
	*directive.Ignore
	file      *token.File
	from, to  int
	elsewhere bool // in a file excluded from this build, so most of its findings are unknown
	used      bool
}

// readIgnores finds the ignores of one file.
func (s *source) readIgnores(f *file, elsewhere bool) {
	if f.generated {
		return
	}
	tf := s.pass.Fset.File(f.syntax.FileStart)
	for _, group := range f.syntax.Comments {
		for _, c := range group.List {
			d := directive.ParseIgnore(c.Slash, c.Text)
			if d == nil || d.NearMiss && !known(d.Code) {
				continue
			}
			i := &ignore{Ignore: d, file: tf, from: lineOf(tf, c.Slash), elsewhere: elsewhere}
			i.to = i.from
			if !s.afterCode(tf, c) {
				i.from, i.to = lineOf(tf, group.Pos()), lineOf(tf, group.End())+1
			}
			s.ignores = append(s.ignores, i)
		}
	}
}

// lineOf returns the line number of pos, ignoring //line directives.
func lineOf(f *token.File, pos token.Pos) int { return f.PositionFor(pos, false).Line }

// afterCode reports whether there is code before c on its line.
func (s *source) afterCode(f *token.File, c *ast.Comment) bool {
	src, err := s.pass.ReadFile(f.Name())
	from, to := f.Offset(f.LineStart(lineOf(f, c.Slash))), f.Offset(c.Slash)
	return err == nil && to <= len(src) && len(bytes.TrimSpace(src[from:to])) > 0
}

// silenced reports whether a //dist:ignore comment suppresses a finding, and marks that comment as
// used.
func (s *source) silenced(code vet.Code, pos token.Pos) (found bool) {
	for _, i := range s.ignores {
		if i.NearMiss || i.Reason == "" || i.Code != string(code) || i.file != s.pass.Fset.File(pos) {
			continue
		}
		if line := lineOf(i.file, pos); i.from <= line && line <= i.to {
			i.used, found = true, true
		}
	}
	return found
}

// checkIgnores returns findings about invalid or unused ignores. It must be called after all other
// checks.
func (s *source) checkIgnores() (wrong findings) {
	for _, i := range s.ignores {
		at := span{i.Pos, i.End}
		const form = "write //dist:ignore CODE reason"
		switch {
		case i.NearMiss:
			wrong.report(vet.BadIgnore, at, nil, "comment looks like a dist directive, but Go treats it as an ordinary comment: "+form)
		case i.Code == "":
			wrong.report(vet.BadIgnore, at, nil, "ignore without the name of a finding: "+form)
		case !known(i.Code):
			wrong.report(vet.BadIgnore, at, nil, "distvet has no finding %q%s", i.Code, nearestCode(i.Code))
		case i.Reason == "":
			wrong.report(vet.BadIgnore, at, nil, "ignore without a reason: "+form)
		case !i.used && !i.elsewhere && isOn(vet.Code(i.Code)):
			wrong.report(vet.BadIgnore, at, nil, "there is no finding %s here: remove the ignore", i.Code)
		}
	}
	return wrong
}

// nearestCode suggests the finding name that was probably meant, if there is one.
func nearestCode(name string) string {
	var codes []string
	for _, f := range vet.Findings {
		codes = append(codes, string(f.Code))
	}
	if c := directive.Nearest(name, codes); c != "" {
		return "; did you mean " + c + "?"
	}
	return ""
}
