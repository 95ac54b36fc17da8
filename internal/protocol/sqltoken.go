package protocol

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// A dialect decides where the strings and comments of SQL end. Servers are assumed to have their default settings.
type dialect int

const (
	pgDialect dialect = iota
	myDialect
)

type tokenKind int

const (
	blankToken  tokenKind = iota // white space or a comment
	wordToken                    // a keyword, a name, a number or a parameter
	quotedToken                  // a quoted name
	stringToken
	symbolToken
)

// A token is a unit of SQL.
type token struct {
	kind tokenKind
	text string
	at   int // the offset in its query
}

// is reports whether the token is one of some keywords or symbols.
func (t token) is(texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.EqualFold(t.text, text) })
}

// isName reports whether the token could be a name. In MySQL, a setting decides what double quotes mean.
func (t token) isName() bool {
	return t.kind == wordToken || t.kind == quotedToken || strings.HasPrefix(t.text, `"`)
}

// name returns the token without quotes, in lowercase.
func (t token) name() string { return strings.ToLower(strings.Trim(t.text, "\"`'")) }

func (t token) end() int { return t.at + len(t.text) }

// tokenize returns the tokens of a query, which may be cut short, without the blank ones.
func (d dialect) tokenize(query string) (tokens sql) {
	for at := 0; at < len(query); {
		kind, size := d.measure(query[at:])
		if kind != blankToken {
			tokens = append(tokens, token{kind, query[at : at+size], at})
		}
		at += size
	}
	return tokens
}

// measure returns the kind and the size of the token with which s begins.
func (d dialect) measure(s string) (tokenKind, int) {
	switch c := s[0]; {
	case c <= ' ':
		return blankToken, 1
	case d.beginsLineComment(s):
		return blankToken, sizeThrough(s, 0, "\n")
	case strings.HasPrefix(s, "/*"):
		return blankToken, d.commentSize(s)
	case c == '\'', c == '"' && d == myDialect:
		return stringToken, quotedSize(s, d == myDialect)
	case c == '"', c == '`':
		return quotedToken, quotedSize(s, false)
	case strings.HasPrefix(s, "E'"), strings.HasPrefix(s, "e'"):
		return stringToken, 1 + quotedSize(s[1:], true)
	case !isWordByte(c):
		return symbolToken, 1
	}
	mayBeTag := d == pgDialect && s[0] == '$'
	size := 1
	for ; size < len(s) && isWordByte(s[size]); size++ {
		if mayBeTag && s[size] == '$' {
			tag := s[:size+1]
			return stringToken, sizeThrough(s, len(tag), tag)
		}
	}
	return wordToken, size
}

func isWordByte(c byte) bool {
	switch {
	case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		return true
	}
	return c == '_' || c == '$' || c >= utf8.RuneSelf
}

func (d dialect) beginsLineComment(s string) bool {
	rest, dashes := strings.CutPrefix(s, "--")
	switch {
	case d == pgDialect:
		return dashes
	case dashes:
		return rest == "" || rest[0] <= ' '
	}
	return s[0] == '#'
}

// commentSize measures a block comment. Those of PostgreSQL nest.
func (d dialect) commentSize(s string) int {
	size := len("/*")
	for depth := 1; depth > 0 && size < len(s); size++ {
		switch {
		case strings.HasPrefix(s[size:], "*/"):
			depth--
			size++
		case strings.HasPrefix(s[size:], "/*") && d == pgDialect:
			depth++
			size++
		}
	}
	return size
}

// quotedSize measures the text between the quote s[0] and its counterpart, with both. escapes says that backslashes count.
func quotedSize(s string, escapes bool) int {
	for i := 1; i < len(s); i++ {
		switch {
		case s[i] == '\\' && escapes:
			i++
		case s[i] != s[0]:
		case strings.HasPrefix(s[i+1:], s[:1]): // a doubled quote
			i++
		default:
			return i + 1
		}
	}
	return len(s)
}

// sizeThrough returns where the first delimiter in s[from:] ends, or else len(s).
func sizeThrough(s string, from int, delimiter string) int {
	_, rest, _ := strings.Cut(s[from:], delimiter)
	return len(s) - len(rest)
}
