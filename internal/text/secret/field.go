package secret

import (
	"slices"
	"strings"
	"unicode"
)

// This file finds the secrets in fields such as NAME: VALUE, as JSON, YAML, TOML, HTTP and Go's %+v write them. Wrapped errors have
// the same form, as in "read token: unexpected EOF". So the name has to end in that of a secret, and the more a field looks like a
// sentence, the more its value has to look like a secret.

// maxValue bounds how far a value is followed, which keeps the time linear. It is enough for a private key or a large JWT.
const maxValue = 16 << 10

// fieldValue returns the value of a field if it is to be masked, given the position of its separator.
func fieldValue(text string, at int, separator string) span {
	key := strings.TrimRight(text[max(at-maxWord, 0):at], ` \"'`)
	if !hasSuffix(key, fieldNames) {
		return span{}
	}
	end := max(at-maxWord, 0) + len(key)
	begin := beginningOfName(text, end, "")
	name, isQuotedName := text[begin:end], leadingQuote(text[end:at]) != ""
	before := text[max(begin-maxWord, 0):begin]
	before = before[strings.LastIndexByte(before, '\n')+1:]
	if !isQuotedName && (end < at || strings.HasSuffix(before, "/") || isTestName(name)) {
		return span{}
	}

	from := len(text) - len(strings.TrimLeft(text[at+len(separator):], " \t"))
	isSpaced := from > at+1
	for _, list := range []string{"[]string{", "["} { // a header has a list of values
		if strings.HasPrefix(text[from:], list) {
			from += len(list)
			break
		}
	}
	quote := leadingQuote(text[from:])
	from += len(quote)
	if s, ok := afterScheme(text, from, name); ok {
		return s
	}
	line := restOfLine(text[from:])
	isCertain := hasSuffix(name, certainNames)
	if quote != "" {
		if value, ok := quoted(line, quote); ok && (isCertain || isDistinctive(value)) {
			return span{from, from + len(value)}
		}
		return span{}
	}

	value := untilEither(line, " ", "\t")
	if isQuotedName {
		value = until(value, ",")
	}
	isLast := strings.TrimSpace(line[len(value):]) == ""
	isWrapped := strings.HasSuffix(value, ":") || strings.Contains(head(value), "://")
	value = strings.TrimSuffix(strings.TrimRight(value, `.,;)]}"'\`), cutMark)
	isPassword := hasSuffix(name, passwordNames)
	isSecret := false
	switch {
	case isKeyword(value), isWrapped, strings.ContainsAny(value[:1], "={"), strings.HasPrefix(value, "&{"):
	case all(value, unicode.IsDigit): // a counter, a port or a status, unless it is a PIN
		isSecret = isPassword
	case hasSuffix(name, []string{"cookie"}) && isSpaced && strings.Contains(value, "="):
		isSecret, value = true, until(line, `"'\`)
	case isQuotedName, !isSpaced && (isCapital(name[0]) || strings.ContainsAny(before, "{[")): // JSON, or a struct or a map
		isSecret = isCertain || isDistinctive(value)
	case !isSpaced: // may be the key of a cache
		isSecret = isPassword
	case isCapital(name[0]) && isCapital(value[0]) && strings.Contains(value, ":"): // the field of a struct is empty
	case !isPassword && isExpression(head(value)): // reports and plans quote source code
	case isPassword && strings.Trim(before, " \t-") == "": // YAML, whose values may have spaces
		isSecret, value = true, strings.TrimRight(line, " \t")
	case all(value, unicode.IsLetter) && !isLong(value):
		isSecret = isLast && !endsInWord(before) && (isCertain || isDistinctive(value))
	default:
		isSecret = isPassword || (isCertain || isDistinctive(value)) && (isLast || strings.ContainsFunc(value, unicode.IsDigit))
	}
	if !isSecret {
		return span{}
	}
	return span{from, from + len(value)}
}

// afterScheme returns the credentials in the value of an Authorization header, which begins at from. It reports false if the name
// is another, or the value has no scheme.
func afterScheme(text string, from int, name string) (_ span, ok bool) {
	if !hasSuffix(name, []string{"authorization"}) {
		return span{}, false
	}
	scheme, rest, _ := strings.Cut(restOfLine(text[from:]), " ")
	from += len(scheme) + 1
	switch lower(scheme) {
	case "basic", "bearer", "token", "apikey", "negotiate", "ntlm":
		return span{from, from + len(credentials(rest))}, true
	case "digest", "oauth", "aws4-hmac-sha256": // a list of parameters follows
		return span{from, from + len(rest)}, true
	}
	return span{}, false
}

// bearerToken returns the token after the word Bearer, given the position of that word's second letter.
func bearerToken(text string, at int) span {
	if at == 0 || text[at-1] != 'B' && text[at-1] != 'b' {
		return span{}
	}
	from := at + len("earer ")
	if value := credentials(text[from:]); isDistinctive(value) && (isLong(value) || strings.ContainsFunc(value, unicode.IsDigit)) {
		return span{from, from + len(value)}
	}
	return span{}
}

// credentials returns the token with which a text begins.
func credentials(text string) string { return trimmed(until(text, delimiters+",]}"+cutMark)) }

func restOfLine(text string) string { return untilEither(text[:min(len(text), maxValue)], "\n", "\r") }

// untilEither is like until for two characters, and much faster on a long text.
func untilEither(text, a, b string) string {
	text, _, _ = strings.Cut(text, a)
	text, _, _ = strings.Cut(text, b)
	return text
}

// leadingQuote returns the quotation mark with which a text begins, with the backslashes that escape it; "" if there is none.
func leadingQuote(text string) string {
	if rest := strings.TrimLeft(head(text), `\`); rest != "" && (rest[0] == '"' || rest[0] == '\'') {
		return text[:len(head(text))-len(rest)+1]
	}
	return ""
}

// quoted returns a text up to its closing quotation mark, or to where dist has cut it off. It reports false if the line has neither.
func quoted(text, quote string) (_ string, ok bool) {
	line := restOfLine(text)
	for i := 0; i < len(line); i++ {
		if strings.HasPrefix(line[i:], quote) {
			return line[:i], true
		}
		if line[i] == '\\' {
			i += 2*len(quote) - 1 // a backslash is escaped as often as the quotation mark, and so is what follows it
		}
	}
	if i := strings.Index(line, quote); i >= 0 { // backslashes escape nothing here
		return line[:i], true
	}
	value, _, ok := strings.Cut(line, cutMark)
	return value, ok
}

// isKeyword reports whether a value says that there is a secret, or that there is none.
func isKeyword(value string) bool {
	keywords := []string{"", "true", "false", "yes", "no", "null", "nil", "<nil>", "none", "redacted", "<redacted>", "|", ">"}
	return slices.ContainsFunc(keywords, func(k string) bool { return strings.EqualFold(k, value) })
}

// isExpression reports whether a value looks like Go code, such as lease.Token or next(lease).
func isExpression(value string) bool {
	isSelector := strings.Contains(value, ".") && all(value, func(r rune) bool { return r == '.' || unicode.IsLetter(r) })
	return isSelector || strings.ContainsAny(value, "([")
}

// isTestName reports whether a name is that of a Go test, which begins many of dist's messages.
func isTestName(name string) bool {
	rest, ok := strings.CutPrefix(name, "Test")
	return ok && rest != "" && (isCapital(rest[0]) || rest[0] == '_')
}

// endsInWord reports whether a text ends in a word in lower case and a space, so that what follows continues a sentence.
func endsInWord(text string) bool {
	text, ok := strings.CutSuffix(text, " ")
	return ok && text != "" && unicode.IsLower(rune(text[len(text)-1]))
}

func isCapital(c byte) bool { return c >= 'A' && c <= 'Z' }
