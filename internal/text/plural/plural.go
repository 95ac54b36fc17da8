// Package plural formats a count with the singular or plural of a noun, for messages.
package plural

import (
	"strconv"
	"strings"
)

// Of returns "1 node", "2 nodes" or "2 processes".
func Of(n int, noun string) string {
	if strings.HasSuffix(noun, "s") {
		return Either(n, noun, noun+"es")
	}
	return Either(n, noun, noun+"s")
}

// Either is like [Of], for phrases with an irregular plural: "1 test is", "2 tests are".
func Either(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return strconv.Itoa(n) + " " + many
}

// Ordinal returns "1st", "2nd" or "11th".
func Ordinal(n int) string {
	suffix := "th"
	if last := n % 10; last >= 1 && last <= 3 && n%100/10 != 1 {
		suffix = [...]string{"st", "nd", "rd"}[last-1]
	}
	return strconv.Itoa(n) + suffix
}
