// Package result is the one form in which searches, simulated tests and sweeps end. It answers three questions, in this order:
// what is wrong, what does it take, and what do I type next? Statistics and further commands are not a part of it: with -v, they
// come before it, since editors always pass that flag and show the end of the output.
package result

import (
	"fmt"
	"strings"

	"github.com/distkit/dist/internal/text/excerpt"
)

// A Text is a result. Any field but the headline may be empty, and any string may have several lines.
type Text struct {
	Headline string
	Problem  string   // the failure, in the words of the check that has found it
	Causes   []string // what it takes
	Notes    []string // doubts about the verdict, and their remedies
	Next     []Item
}

// An Item is a file or a command, after a label that scripts may look for. It ends its line, so that it can be copied.
type Item struct{ Label, Text string }

// The labels of items.
const (
	Plan   = "plan"
	Replay = "replay"
	Report = "report"
	Patch  = "patch"
	More   = "to test more"
)

// Pass returns the result of so much work without a failure. more is the one thing that would test more, or "".
func Pass(work, more string) Text {
	return Text{Headline: "no failure found: " + work, Next: []Item{{More, more}}}
}

// String returns the lines of the result, without a final newline.
func (t Text) String() string {
	lines := []string{t.Headline}
	if t.Problem != "" {
		lines[0] += ":"
		lines = append(lines, excerpt.Lines(t.Problem, "  "))
	}
	lines = append(lines, t.Causes...)
	for _, note := range t.Notes {
		lines = append(lines, Item{"note", note}.String())
	}
	for _, item := range t.Next {
		if item.Text != "" {
			lines = append(lines, item.String())
		}
	}
	return strings.Join(lines, "\n")
}

// Lines returns the number of lines that String returns.
func (t Text) Lines() int { return strings.Count(t.String(), "\n") + 1 }

// String aligns the texts of items whose labels are short.
func (i Item) String() string { return fmt.Sprintf("%-7s %s", i.Label+":", i.Text) }
