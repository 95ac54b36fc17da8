// Package clip cuts text to a length, between two characters.
package clip

import "unicode/utf8"

// Prefix returns at most the first n bytes of text, without the beginning of a character that does not fit.
func Prefix[T string | []byte](text T, n int) T {
	if len(text) <= n {
		return text
	}
	for end := n; end >= 0 && end > n-utf8.UTFMax; end-- {
		if utf8.RuneStart(text[end]) {
			return text[:end]
		}
	}
	return text[:n] // it is not UTF-8 there
}

// Bytes returns text if it has at most n bytes, and otherwise its [Prefix] and an ellipsis.
func Bytes(text string, n int) string {
	if len(text) <= n {
		return text
	}
	return Prefix(text, n) + "…"
}

// Width returns text if it has at most n characters, and otherwise n characters, the last of which is an ellipsis.
func Width(text string, n int) string {
	count, last := 0, 0
	for i := range text {
		if count++; count > n {
			return text[:last] + "…"
		}
		last = i
	}
	return text
}
