// Package spelling suggests the intended name for a misspelled one, and gives the
// current spelling of a name that is stored under an old one.
package spelling

import (
	"strconv"
	"strings"

	"github.com/agnivade/levenshtein"

	"github.com/distkit/dist/internal/directive/needs"
)

// Nearest returns the candidate that got was most likely meant to be, or "".
func Nearest(got string, candidates []string) string {
	c, d := Closest(got, candidates)
	// Allow edits of up to a third of the letters: beyond that, the guess is as likely to be wrong as right.
	if c == "" || d > max(1, (len(c)+2)/3) {
		return ""
	}
	return c
}

// Closest returns the first candidate with the smallest edit distance from got, and that distance. Differences in case, and
// between - and _, do not count as edits.
func Closest(got string, candidates []string) (c string, distance int) {
	if len(got) > 2*needs.MaxName { // no candidate is near, and computing the distance would be expensive
		return "", 0
	}
	norm := func(s string) string { return strings.ReplaceAll(strings.ToLower(s), "-", "_") }
	for _, candidate := range candidates {
		d := levenshtein.ComputeDistance(norm(got), norm(candidate))
		if c == "" || d < distance {
			c, distance = candidate, d
		}
	}
	return c, distance
}

// DidYouMean returns a "did you mean" question to begin a remedy with; "" if no candidate is near.
func DidYouMean(got string, candidates []string) string {
	if c := Nearest(got, candidates); c != "" {
		return "did you mean " + strconv.Quote(c) + "? "
	}
	return ""
}
