package analyzer

import (
	"fmt"
	"go/token"
	"slices"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/generator/vet"
)

// findings are what one of the three analyzers has to say.
type findings []analysis.Diagnostic

func (f *findings) report(code vet.Code, at analysis.Range, fixes []analysis.SuggestedFix, format string, args ...any) {
	f.reportRelated(code, at, nil, fixes, format, args...)
}

func (f *findings) reportRelated(code vet.Code, at analysis.Range, related []analysis.RelatedInformation, fixes []analysis.SuggestedFix, format string, args ...any) {
	*f = append(*f, analysis.Diagnostic{
		Pos:            at.Pos(),
		End:            at.End(),
		Category:       string(code),
		Message:        fmt.Sprintf(format, args...),
		SuggestedFixes: fixes,
		Related:        related,
	})
}

// reportOnce reports a finding that may be met on several ways.
func (f *findings) reportOnce(code vet.Code, at analysis.Range, format string, args ...any) {
	if !slices.ContainsFunc(*f, func(d analysis.Diagnostic) bool { return d.Category == string(code) && d.Pos == at.Pos() }) {
		f.report(code, at, nil, format, args...)
	}
}

// A span is a stretch of source.
type span struct{ pos, end token.Pos }

func (r span) Pos() token.Pos { return r.pos }
func (r span) End() token.Pos { return r.end }

// replace is the fix that puts text in the place of r.
func replace(message string, r analysis.Range, text string) []analysis.SuggestedFix {
	return []analysis.SuggestedFix{{
		Message:   message,
		TextEdits: []analysis.TextEdit{{Pos: r.Pos(), End: r.End(), NewText: []byte(text)}},
	}}
}
