package source

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Statement returns a text that tells a line from the others of its function, and that edits of other
// statements leave alone; "" if there is no such line. line is from 1.
//
// A check is often the same words again and again, so the text includes its condition, and the call whose
// error it checks: "err = load() … if err != nil { … t.Fatal(err)". If the function has all of that twice, the
// second ends in " #2". It goes by indentation, because a parser would know only Go, and weigh on every node.
func Statement(lines []string, line int) string {
	if line < 1 || line > len(lines) {
		return ""
	}
	start := line - 1
	for start > 0 && (indent(lines[start]) > 0 || code(lines[start]) == "") {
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

func lazy(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

var (
	condition = lazy(`^(?:\} )?(?:if|else|elif|case|default)\b`)
	usesErr   = lazy(`\berr\b`)
	setsErr   = lazy(`\berr :?= `)
	// literalOrComment has a submatch for a literal, in which "//" begins no comment.
	literalOrComment = lazy(`("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|` + "`[^`]*`" + `)|/\*.*?\*/|//.*|(?:^|\s)#(?:\s.*|$)`)
)

// describe returns the last of some lines, after those that it depends on.
func describe(lines []string) string {
	const gap = " … "
	last := len(lines) - 1
	text := code(lines[last])
	for _, line := range slices.Backward(lines[:last]) {
		if block := code(line); block != "" && indent(line) < indent(lines[last]) {
			if condition().MatchString(block) {
				text = block + gap + text
			}
			break
		}
	}
	if !usesErr().MatchString(text) || setsErr().MatchString(text) {
		return text
	}
	for _, line := range slices.Backward(lines[:last]) {
		if call := code(line); setsErr().MatchString(call) && !condition().MatchString(call) {
			// A call that is inserted above may take over the declaration.
			return strings.Replace(call, " := ", " = ", 1) + gap + text
		}
	}
	return text
}

// maxCode is the length at which a line is cut, in characters.
const maxCode = 200

// code returns a line without its comments, and with single spaces.
func code(line string) string {
	return fmt.Sprintf("%.*s", maxCode, strings.Join(strings.Fields(literalOrComment().ReplaceAllString(line, "$1")), " "))
}

func indent(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }
