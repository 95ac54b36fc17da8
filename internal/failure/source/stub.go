package source

import (
	"reflect"
	"runtime"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

// onlyNil matches a function, from the line on which it begins, whose body is "return nil".
var onlyNil = lazy.Regexp(`\A[^{}]*\bfunc\b[^{}]*\berror\)? \{\s*return nil\s*\}`)

// stubLines is how many lines such a function may have, with its comments.
const stubLines = 20

// OnlyReturnsNil reports whether the source of a function shows that it does nothing but return a nil error.
func OnlyReturnsNil(function any) bool {
	f := runtime.FuncForPC(reflect.ValueOf(function).Pointer())
	if f == nil {
		return false
	}
	file, line := f.FileLine(f.Entry())
	lines := Lines(file)
	if line < 1 || line > len(lines) {
		return false
	}
	// A function without a frame begins at its first statement.
	for first := line - 1; first >= max(line-stubLines, 0); first-- {
		if starts := strings.Count(code(lines[first]), "func"); starts > 0 {
			var text strings.Builder
			for _, l := range lines[first:min(first+stubLines, len(lines))] {
				text.WriteString(code(l) + " ")
			}
			return starts == 1 && onlyNil().MatchString(text.String())
		}
	}
	return false
}
