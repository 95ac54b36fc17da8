package secret

import (
	"bytes"
	"slices"
	"strings"
	"unicode"
)

// passwordNames mean a secret wherever they appear. A token or a cookie may also be a counter of the system under test.
var passwordNames = []string{"password", "passwd", "passphrase"}

// Names are parts of the names of secrets, in lower case.
var Names = append([]string{
	"pwd", "secret", "token", "credential", "authorization", "bearer", "cookie",
	"apikey", "api-key", "api_key", "accesskey", "access-key", "access_key", "privatekey", "private-key", "private_key",
}, passwordNames...)

// certainNames end the names whose values are secret however short they are.
var certainNames = append([]string{
	"secret", "secretkey", "secret-key", "secret_key",
	"apikey", "api-key", "api_key", "accesskey", "access-key", "access_key", "privatekey", "private-key", "private_key",
}, passwordNames...)

// fieldNames end the names of fields that may hold a secret.
var fieldNames = slices.Concat(certainNames, []string{"pwd", "token", "credential", "credentials", "authorization", "cookie"})

// hasSuffix reports whether a name ends in one of some suffixes, in any case.
func hasSuffix(name string, suffixes []string) bool {
	return slices.ContainsFunc(suffixes, func(s string) bool {
		const caseBit = 'a' - 'A'
		return len(name) >= len(s) && name[len(name)-1]|caseBit == s[len(s)-1] && strings.EqualFold(name[len(name)-len(s):], s)
	})
}

// hints suggest a secret only as whole words of a name.
var hints = []string{"auth", "key", "pass", "pat"}

// IsName reports whether a name contains one of Names, in any case.
func IsName[S string | []byte](name S) bool { return hasPart(name, Names) }

func hasPart[S string | []byte](name S, parts []string) bool {
	var small [64]byte
	n := copy(small[:], name)
	for i, c := range small[:n] {
		if c >= 'A' && c <= 'Z' {
			small[i] = c + 'a' - 'A'
		}
	}
	return slices.ContainsFunc(parts, func(part string) bool { return bytes.Contains(small[:n], []byte(part)) })
}

// hasWord reports whether one of some words is a whole word of a name.
func hasWord(name string, words ...string) bool {
	for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return r == '_' || r == '-' || r == '.' }) {
		if slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, word) }) {
			return true
		}
	}
	return false
}

func isVariableName(name string) bool {
	isOfShell := name == "PWD" || name == "OLDPWD" || name == "SSH_AUTH_SOCK"
	return !isOfShell && (IsName(name) || hasWord(name, hints...))
}

// Lengths from which a value is distinctive, in bytes.
const (
	minValue = 8
	minPlain = 12 // of a word or a number, which excludes "postgres" and "development"
)

// isDistinctive reports whether a value is unlikely to appear in a text by chance.
func isDistinctive(value string) bool {
	if len(value) < minValue {
		return false
	}
	isWord := all(value, unicode.IsUpper) || all(value[:1], unicode.IsLetter) && all(value[1:], unicode.IsLower)
	if isWord || all(value, unicode.IsDigit) {
		return len(value) >= minPlain
	}
	// Base64 may begin with a slash, too.
	isPath := value[0] == '/' && (strings.ContainsAny(value, "._-") || value == lower(value))
	return !isPath && !strings.HasPrefix(value, "./") && !strings.Contains(value, Placeholder)
}

func all(text string, is func(rune) bool) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !is(r) })
}
