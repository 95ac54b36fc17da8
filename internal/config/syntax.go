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

// syntaxError explains err, the error from parsing doc. The parser only reports the unexpected
// byte. It helps more to name the likely cause: another encoding, or a habit from another language.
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
	// The parser would name only the first byte of a character that is not ASCII.
	if r, size := utf8.DecodeRuneInString(line[min(max(at.col-1, 0), len(line)):]); size > 1 && !unicode.IsLetter(r) {
		return at, fmt.Sprintf("unexpected character %#U", r), ""
	}
	// Match only words: the parser, or the check of the key's value, explains 1.2.3 and 5m better.
	bareValue := regexp.MustCompile(`^[^=#"']+=[ \t]*([\p{L}./~$][^\s\p{C}"'#,\[\]{}]*)[ \t]*(?:#.*)?$`)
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

// lineOf returns line n of doc, counting from 1, or "" if there is no such line.
func lineOf(doc []byte, n int) string {
	for line := range bytes.Lines(doc) {
		if n--; n == 0 {
			return strings.TrimRight(string(line), "\r\n")
		}
	}
	return ""
}

// printable replaces unprintable characters, so that text quoted from a broken file cannot garble
// the terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}
