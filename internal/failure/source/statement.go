package source

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

// Statement returns a text that distinguishes a line from the other lines of its function, and that does not change when other
// statements are edited; "" if there is no such text. line counts from 1.
//
// Checks often repeat the same words, so the text includes the check's condition, and the call whose result it checks: "err =
// load() … if err != nil { … t.Fatal(err)". If the function has all of that twice, the second text ends in " #2". Statement
// relies on indentation, because a parser would handle only Go, and would make every node's binary heavier.
func Statement(lines []string, line int) string {
	if line < 1 || line > len(lines) || exitPoint().MatchString(code(lines[line-1])) {
		return ""
	}
	start := line - 1
	for start > 0 && !declaration().MatchString(lines[start]) {
		start--
	}
	function := lines[start:line]
	text, last, nth := describe(function), code(lines[line-1]), 1
	for i, earlier := range function[:len(function)-1] {
		if code(earlier) == last && describe(function[:i+1]) == text {
			nth++
		}
	}
	if nth > 1 && text != "" {
		text += fmt.Sprint(" #", nth)
	}
	return text
}

var (
	declaration = lazy.Regexp(`^(?:func [(\w]|(?:var|const) .*[({]\s*$|\s*(?:pub |async |export )*(?:def|fn|function|public|private|protected|static) )`)
	condition   = lazy.Regexp(`^(?:\} )?(?:if|else|elif|case|default)\b`)
	// result matches the usual names of what a check looks at.
	result = lazy.Regexp(`\b(?:err|got|ok|actual)\b`)
	// assigned has a submatch for the variables that a statement sets.
	assigned = lazy.Regexp(`(\w+(?:, ?\w+)*) ?:?=[^=]`)
	// exitPoint matches the lines at which a function is while its deferred calls run. Which exit it has taken is a matter of
	// chance.
	exitPoint = lazy.Regexp(`^(?:\}[(),]*|return(?: nil| err)?)$`)
	// literalOrComment has a submatch for a literal, in which "//" does not begin a comment.
	literalOrComment = lazy.Regexp(`("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|` + "`[^`]*`" + `)|/\*.*?\*/|//.*|(?:^|\s)#(?:\s.*|$)`)
)

// describe returns the last of the lines, preceded by the lines that it depends on.
func describe(lines []string) string {
	const gap = " … "
	last := len(lines) - 1
	text := code(lines[last])
	if header := enclosing(lines); condition().MatchString(header) {
		text = header + gap + text
	}
	name := result().FindString(literalOrComment().ReplaceAllString(text, ""))
	if name == "" || sets(text, name) {
		return text
	}
	for _, line := range slices.Backward(lines[:last]) {
		if call := code(line); sets(call, name) && !condition().MatchString(call) {
			// A call that is inserted above may take over the declaration.
			return strings.Replace(call, " := ", " = ", 1) + gap + text
		}
	}
	return text
}

// enclosing returns the line that opens the block of the last of some lines. It skips statements and whole blocks that were
// inserted without proper indentation.
func enclosing(lines []string) string {
	last, closed := len(lines)-1, 0
	for _, line := range slices.Backward(lines[:last]) {
		switch text := code(line); {
		case indent(line) >= indent(lines[last]):
		case text == "}":
			closed++
		case closed > 0:
			closed -= strings.Count(text, "{") - strings.Count(text, "}")
		case strings.HasSuffix(text, "{"), strings.HasSuffix(text, ":"), condition().MatchString(text) && !strings.HasSuffix(text, "}"):
			return text
		}
	}
	return ""
}

// sets reports whether some code assigns to a result.
func sets(code, name string) bool {
	return slices.ContainsFunc(assigned().FindAllStringSubmatch(literalOrComment().ReplaceAllString(code, `""`), -1), func(m []string) bool {
		return slices.Contains(result().FindAllString(m[1], -1), name)
	})
}

// maxCode is the length at which a line is cut, in characters.
const maxCode = 200

// code returns a line without its comments, and with single spaces.
func code(line string) string {
	return fmt.Sprintf("%.*s", maxCode, strings.Join(strings.Fields(literalOrComment().ReplaceAllString(line, "$1")), " "))
}

func indent(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }
