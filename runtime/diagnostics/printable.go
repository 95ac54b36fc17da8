package diagnostics

import (
	"regexp"
	"strings"
	"sync"
	"unicode"

	"github.com/distkit/dist/internal/text/inert"
)

// sequences matches the escape sequences that control a terminal, such as colors, clearing the screen, or the window title
// (ECMA-48: control sequences, and strings up to their terminator).
var sequences = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile("(?:\x1b\\[|\u009b)[0-?]*[ -/]*[@-~]|\x1b[P\\]X^_][^\x07\x1b]*(?:\x07|\x1b\\\\)?|\x1b[ -/]*[0-~]")
})

// Printable returns untrusted text without the characters and sequences that would control a terminal. Tabs and newlines stay.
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
