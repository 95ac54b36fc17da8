package config

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"
)

// syntaxError is what is wrong with a document of which parse returned err. The
// parser tells which byte it did not expect. People are helped by what editors,
// word processors and other languages made them write there.
func syntaxError(doc []byte, err error) (at pos, problem, remedy string) {
	if i := invalidUTF8(doc); i >= 0 {
		before := doc[:i]
		at = pos{bytes.Count(before, []byte("\n")) + 1, i - bytes.LastIndexByte(before, '\n')}
		return at, "the file is not UTF-8", "save it as UTF-8"
	}
	var d *toml.DecodeError
	if errors.As(err, &d) {
		at.line, at.col = d.Position()
	}
	line := lineOf(doc, at.line)
	for _, r := range withoutComment(line) {
		switch {
		case strings.ContainsRune("“”„‟«»", r):
			return at, fmt.Sprintf("%c (%U) is not a TOML quotation mark", r, r), `write " instead`
		case strings.ContainsRune("‘’‚‛´`", r):
			return at, fmt.Sprintf("%c (%U) is not a TOML quotation mark", r, r), `write " or ' instead`
		case r != ' ' && r != '\t' && unicode.IsSpace(r) || r == '\u200b' || r == '\ufeff':
			return at, fmt.Sprintf("there is a space that TOML does not know (%U)", r), "replace it with an ordinary space"
		case r != '\t' && unicode.IsControl(r):
			return at, fmt.Sprintf("there is a control character (%U)", r), "remove it"
		}
	}
	// A word has a letter: 1.2.3 and 5m are better explained by the parser, or as
	// values of their keys.
	bareValue := regexp.MustCompile(`^[^=#"']+=[ \t]*([\p{L}./~$][^\s"'#,\[\]{}]*)[ \t]*(?:#.*)?$`)
	if m := bareValue.FindStringSubmatch(line); m != nil && at.col > strings.Index(line, "=") {
		switch strings.ToLower(m[1]) {
		case "true", "yes", "on":
			return at, m[1] + " is not a TOML value", "write true, or quote it if it is a string"
		case "false", "no", "off":
			return at, m[1] + " is not a TOML value", "write false, or quote it if it is a string"
		}
		return at, m[1] + " is not a TOML value", "strings need quotes: " + quote(m[1])
	}
	return at, printable(strings.TrimPrefix(err.Error(), "toml: ")), ""
}

func invalidUTF8(doc []byte) int {
	for i := 0; i < len(doc); {
		r, size := utf8.DecodeRune(doc[i:])
		if r == utf8.RuneError && size == 1 {
			return i
		}
		i += size
	}
	return -1
}

// lineOf returns the n-th line of doc, from 1; "" if there is none.
func lineOf(doc []byte, n int) string {
	for line := range bytes.Lines(doc) {
		if n--; n == 0 {
			return strings.TrimRight(string(line), "\r\n")
		}
	}
	return ""
}

// withoutComment cuts a line at the first # that follows no quotation mark.
func withoutComment(line string) string {
	if i := strings.IndexAny(line, "#\"'"); i >= 0 {
		return line[:i]
	}
	return line
}

// printable keeps what a parser quotes of a broken file from breaking a
// terminal too.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}
