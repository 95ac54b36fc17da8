package secret

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Mask replaces the secrets in a text: passwords in URLs and DSNs, values whose names look secret, and the [Known] values. It
// does not allocate if there are none. Different secrets get different masks, as with a [Masker].
func Mask(text string) string { return new(Masker).Mask(text) }

// MaskAlike is like [Mask], but gives each secret the plain [Placeholder]. It is for texts that are compared.
func MaskAlike(text string) string { return replace(text, findKnown(text, find(text, false)), nil) }

// MaskAll is like [MaskAlike], but replaces every value in a query string. It is for files that are committed.
func MaskAll(text string) string { return replace(text, findKnown(text, find(text, true)), nil) }

// A Masker masks texts that belong together, such as the lines of a log. The first secret becomes "***", the next that differs "***2",
// and so on. So a reader still sees whether two values are equal. The zero value is ready for use.
type Masker struct{ seen []string }

// maxNumber is the highest number of a mask, and so bounds the memory of a Masker.
const maxNumber = 999

// Mask is the function [Mask], with the numbers of the earlier texts.
func (m *Masker) Mask(text string) string {
	return replace(text, findKnown(text, find(text, false)), m)
}

// maskOf returns the mask for a value. A nil Masker has only one.
func (m *Masker) maskOf(value string) string {
	if m == nil {
		return Placeholder
	}
	if number, ok := strings.CutPrefix(value, Placeholder); ok && len(number) <= len(strconv.Itoa(maxNumber)) && all(number, unicode.IsDigit) {
		return value // the text has been masked before
	}
	i := slices.Index(m.seen, value)
	if i < 0 && len(m.seen) < maxNumber {
		i, m.seen = len(m.seen), append(m.seen, strings.Clone(value))
	}
	if i <= 0 {
		return Placeholder
	}
	return Placeholder + strconv.Itoa(i+1)
}

// Same reports whether two texts are equal, or one of them may be the other with secrets masked. That does not depend on what
// this process knows about secrets.
func Same(a, b string) bool { return a == b || covers(a, b) || covers(b, a) }

// covers reports whether text matches masked, in which a Placeholder stands for anything.
func covers(masked, text string) bool {
	if !strings.Contains(masked, Placeholder) {
		return false
	}
	parts := strings.Split(masked, Placeholder)
	text, ok := strings.CutPrefix(text, parts[0])
	for _, part := range parts[1 : len(parts)-1] {
		if ok {
			_, text, ok = strings.Cut(text, part)
		}
	}
	return ok && strings.HasSuffix(text, parts[len(parts)-1])
}

// A span is the place of a secret in a text.
type span struct{ from, to int }

// replace puts one mask in the place of each run of overlapping spans.
func replace(text string, spans []span, m *Masker) string {
	if spans == nil {
		return text
	}
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	var b strings.Builder
	done := 0
	for len(spans) > 0 {
		run := spans[0]
		for ; len(spans) > 0 && spans[0].from <= run.to; spans = spans[1:] {
			run.to = max(run.to, spans[0].to)
		}
		b.WriteString(text[done:run.from])
		b.WriteString(m.maskOf(text[run.from:run.to]))
		done = run.to
	}
	b.WriteString(text[done:])
	return b.String()
}

const (
	// cutMark ends a text that dist has shortened.
	cutMark = "…"
	// delimiters end a URL or a DSN in a text.
	delimiters = " \t\r\n\"'`<>\\"
	// maxWord bounds how far a name or a userinfo is followed, which keeps the time linear.
	maxWord = 512
)

// find returns the secrets that their place gives away.
func find(text string, allQueries bool) (spans []span) {
	add := func(s span) {
		if s.from < s.to {
			spans = append(spans, s)
		}
	}
	for at := range indexes(text, "://") {
		add(urlPassword(text, at+len("://")))
	}
	for at := range indexes(text, "@") {
		add(mysqlPassword(text, at))
	}
	done := 0
	for at := range indexes(text, "=") {
		if at >= done {
			s := namedValue(text, at, allQueries)
			add(s)
			done = s.to
		}
	}
	for _, separator := range []string{":", " = "} {
		done = 0
		for at := range indexes(text, separator) {
			if at >= done {
				s := fieldValue(text, at, separator)
				add(s)
				done = s.to
			}
		}
	}
	for at := range indexes(text, "earer ") {
		add(bearerToken(text, at))
	}
	return spans
}

// indexes yields the position of each occurrence of part.
func indexes(text, part string) iter.Seq[int] {
	return func(yield func(int) bool) {
		for at := 0; ; at += len(part) {
			i := strings.Index(text[at:], part)
			if at += i; i < 0 || !yield(at) {
				return
			}
		}
	}
}

// until returns a text up to the first of some characters.
func until(text, chars string) string {
	if i := strings.IndexAny(text, chars); i >= 0 {
		return text[:i]
	}
	return text
}

func head(text string) string { return text[:min(len(text), maxWord)] }

// urlPassword returns the password of the URL whose authority begins at from, or a user name that looks like a token.
func urlPassword(text string, from int) span {
	rest := until(head(text[from:]), delimiters)
	authority := until(rest, "/?#")
	colon, end := strings.IndexByte(authority, ':'), strings.LastIndexByte(authority, '@')
	switch {
	case end >= 0 && colon >= 0 && colon < end:
		return span{from + colon + 1, from + end}
	case end >= 0 && isLong(authority[:end]):
		return span{from, from + end}
	case end >= 0, colon < 0, authority[0] == '[':
		return span{}
	}
	// The password has a slash that is not escaped, or has been cut off. Or else this is a port.
	if port := until(authority[colon+1:], ",;)"+cutMark); all(port, unicode.IsDigit) {
		return span{}
	}
	if end = strings.IndexByte(rest, '@'); end < 0 {
		end = strings.Index(authority, cutMark)
	}
	return span{from + colon + 1, from + end}
}

// mysqlPassword returns the password of a DSN such as user:password@tcp(host)/db, given the position of its @.
func mysqlPassword(text string, at int) span {
	if !slices.ContainsFunc([]string{"tcp(", "tcp4(", "tcp6(", "unix(", "(", "/"}, func(s string) bool { return strings.HasPrefix(text[at+1:], s) }) {
		return span{}
	}
	from := max(at-maxWord, 0)
	from += strings.LastIndexAny(text[from:at], delimiters) + 1
	colon := strings.IndexByte(text[from:at], ':')
	if colon < 0 || strings.Contains(text[from:at], "://") {
		return span{}
	}
	return span{from + colon + 1, at}
}

// namedValue returns the value of NAME=VALUE if it is to be masked, given the position of the equals sign.
func namedValue(text string, at int, allQueries bool) span {
	begin := beginningOfName(text, at, "%[]")
	name, before, from := text[begin:at], text[:begin], at+1
	if name == "" || strings.HasSuffix(before, "/") || strings.HasPrefix(text[from:], "=") { // a subtest, or a comparison
		return span{}
	}
	if name, isEscaped := strings.CutPrefix(name, "u0026"); isEscaped || strings.HasSuffix(before, "?") || strings.HasSuffix(before, "&") { // JSON has \u0026
		isCertain := allQueries || IsName(name)
		if !isCertain && !hasWord(name, hints...) && !hasWord(name, "sig", "signature") {
			return span{}
		}
		if value := trimmed(until(text[from:], delimiters+"&#")); isCertain || isLong(value) {
			return span{from, from + len(value)}
		}
		return span{}
	}
	if !IsName(name) {
		return span{}
	}
	if s, ok := afterScheme(text, from, name); ok {
		return s
	}
	value := trimmed(until(text[from:], delimiters+"&;"))
	if quote := leadingQuote(text[from:]); quote != "" && !strings.HasSuffix(before, quote) {
		if inner, ok := quoted(text[from+len(quote):], quote); ok {
			from, value = from+len(quote), inner
		}
	}
	if hasPart(name, passwordNames) || isDistinctive(value) || hasSuffix(name, certainNames) && !isKeyword(value) {
		return span{from, from + len(value)}
	}
	return span{}
}

// beginningOfName returns where the name that ends at a position begins. It may also have the characters of more.
func beginningOfName(text string, end int, more string) int {
	begin := end
	for ; begin > 0 && end-begin < maxWord; begin-- {
		if c := text[begin-1]; !inName(c) && !isCapital(c) && strings.IndexByte(more, c) < 0 {
			break
		}
	}
	return begin
}

// trimmed removes the punctuation of the sentence around a value.
func trimmed(value string) string { return strings.TrimRight(value, ".,:;)]}") }

// isLong reports whether a value looks like a secret even under a name, such as key, that often stands for plain data.
func isLong(value string) bool { return len(value) >= 16 && isDistinctive(value) }
