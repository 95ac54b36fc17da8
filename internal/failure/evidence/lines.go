package evidence

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/inert"
)

// This file words items.

// Limits of a line. A reason may quote a server's error.
const (
	maxSubjects = 8
	maxWhy      = 400 // characters
)

// lines returns a line for each kind and reason.
func (l List) lines(prefix string) (lines []string) {
	var order []Item
	groups := make(map[Item]List)
	for _, item := range l {
		key := Item{Kind: item.Kind, Why: item.Why}
		if groups[key] == nil {
			order = append(order, key)
		}
		groups[key] = append(groups[key], item)
	}
	for _, key := range order {
		lines = append(lines, inert.Line(prefix+groups[key].line()))
	}
	return lines
}

// line describes items that have the same kind and reason.
func (l List) line() string {
	var subjects, names []string
	for _, item := range l[:min(len(l), maxSubjects)] {
		subjects, names = append(subjects, item.Subject), append(names, item.Name())
	}
	if len(l) > maxSubjects {
		subjects, names = append(subjects, fmt.Sprintf("and %d more", len(l)-maxSubjects)), []string{l[0].Kind}
	}
	text := fmt.Sprintf("%.*s", maxWhy, strings.Join(strings.Fields(l[0].Why), " "))
	if kind := Lookup(l[0].Kind); kind != nil { // a shard's result may be from another release
		text += "; " + kind.Remedy
	}
	if !slices.Equal(subjects, []string{""}) {
		text = strings.Join(subjects, ", ") + ": " + text
	}
	return text + " [" + strings.Join(names, ", ") + "]"
}
