package protocol

import (
	"slices"
	"strings"
	"unicode"
)

// A statement is the text of some SQL, from its first keyword on.
type statement string

// statementOf drops the comments before the first keyword.
func statementOf(text string) statement {
	for {
		switch text = strings.TrimLeft(text, " \t\r\n;"); {
		case strings.HasPrefix(text, "--"):
			_, text, _ = strings.Cut(text, "\n")
		case strings.HasPrefix(text, "/*"):
			_, text, _ = strings.Cut(text, "*/")
		default:
			return statement(text)
		}
	}
}

func (s statement) words() []string {
	return strings.FieldsFunc(strings.ToLower(string(s)), func(r rune) bool { return !unicode.IsLetter(r) && r != '_' })
}

func (s statement) beginsWith(keywords ...string) bool {
	words := s.words()
	return len(words) > 0 && slices.Contains(keywords, words[0])
}

// isSQL tells a statement from other text.
func (s statement) isSQL() bool {
	return s.mayWait() || s.beginsWith("select", "begin", "start", "commit", "rollback", "savepoint", "set", "show", "call", "create")
}

// mayWait reports whether the statement uses a table, and so may fail for a lock on any server.
func (s statement) mayWait() bool {
	return s.beginsWith("insert", "update", "delete", "replace", "merge") || s.beginsWith("select", "with") && slices.Contains(s.words(), "from")
}
