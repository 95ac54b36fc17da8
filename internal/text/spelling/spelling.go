// Package spelling suggests the intended name for a misspelled one, and gives the
// current spelling of a name that is stored under an old one.
package spelling

import (
	"strconv"
	"strings"

	"github.com/agnivade/levenshtein"

	"github.com/distkit/dist/requirement"
)

// Nearest returns the candidate that got was most likely meant to be, or "".
func Nearest(got string, candidates []string) string {
	c, d := Closest(got, candidates)
	// A third of the letters: more, and the guess is as likely wrong.
	if c == "" || d > max(1, (len(c)+2)/3) {
		return ""
	}
	return c
}

// Closest returns the first of the candidates that are fewest edits away from
// got, and how many those are. Case, and - for _, are no edits.
func Closest(got string, candidates []string) (c string, distance int) {
	if len(got) > 2*requirement.MaxName { // nothing is near, and the distance dear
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

// DidYouMean is the beginning of a remedy that knows what was meant; "" if nothing is near.
func DidYouMean(got string, candidates []string) string {
	if c := Nearest(got, candidates); c != "" {
		return "did you mean " + strconv.Quote(c) + "? "
	}
	return ""
}
