// Package shellword quotes the words of commands that a user can paste into a POSIX shell.
package shellword

import "strings"

// Quote returns s in single quotes, as one word.
func Quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// QuoteIfNeeded is like Quote, but returns s unchanged if a shell would read it literally.
func QuoteIfNeeded(s string) string {
	if s == "" || strings.ContainsAny(s, " \t\r\n\"'\\$`*?[]{}()<>|&;#~!") {
		return Quote(s)
	}
	return s
}
