// Package excerpt shortens text to fit into a report.
package excerpt

import (
	"fmt"
	"strings"

	"github.com/distkit/dist/internal/text/inert"
)

// The limits of an excerpt.
const (
	MaxLines = 16
	MaxWidth = 300 // characters
)

// FirstLine returns the beginning of a text's first line, without control characters.
func FirstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return inert.Text(Lines(line, ""))
}

// Lines returns the beginning of a text, with indent before each line.
func Lines(text, indent string) string {
	var lines []string
	for line := range strings.Lines(text) {
		if len(lines) == MaxLines {
			lines = append(lines, indent+"…")
			break
		}
		line = strings.TrimSuffix(line, "\n")
		if cut := fmt.Sprintf("%.*s", MaxWidth, line); cut != line {
			line = cut + "…"
		}
		lines = append(lines, indent+line)
	}
	return strings.Join(lines, "\n")
}
