package diagnostics

import (
	"regexp"
	"strings"
	"sync"
	"unicode"

	"github.com/distkit/dist/internal/text/inert"
)

// sequences are what programs write to control a terminal: colours, a cleared screen, the
// title of the window (ECMA-48: control sequences, and strings up to their terminator).
var sequences = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile("(?:\x1b\\[|\u009b)[0-?]*[ -/]*[@-~]|\x1b[P\\]X^_][^\x07\x1b]*(?:\x07|\x1b\\\\)?|\x1b[ -/]*[0-~]")
})

// Printable is a text that others have written, without what would control a terminal.
// Tabs and the ends of lines stay.
func Printable(s string) string {
	isControl := func(r rune) bool {
		return r != '\t' && r != '\n' && (unicode.IsControl(r) || r == unicode.ReplacementChar)
	}
	if !strings.ContainsFunc(s, isControl) {
		return inert.Text(s)
	}
	return inert.Text(strings.Map(func(r rune) rune {
		if r != unicode.ReplacementChar && isControl(r) {
			return -1
		}
		return r
	}, sequences().ReplaceAllString(s, "")))
}
