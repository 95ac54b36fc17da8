package protocol

import (
	"strings"

	"github.com/distkit/dist/internal/text/clip"
)

// This file words commands for the output of sweeps. Unlike the result of Label, which names points in saved plans and in replay
// commands, these texts may change.

// maxColumns is the length in characters of a label that lists the columns which a statement sets.
const maxColumns = 2 * maxLabel

// Wording returns a line for some commands, and their whole text without values, in which two with the same line may differ.
// Both have IDMark for the run's id.
func Wording(commands []Command, id string) (line, whole string) {
	line = Label(commands, id)
	var texts []string
	for _, c := range commands[:min(len(commands), maxShaped)] {
		text := Label([]Command{c}, id)
		if c.Outline.Shape != "" {
			text = hideGenerated(strings.ReplaceAll(c.Outline.Shape, id, IDMark))
		}
		texts = append(texts, text)
	}
	if len(commands) == 1 {
		line = withColumns(line, hideGenerated(strings.ReplaceAll(commands[0].Outline.Sets, id, IDMark)))
	}
	return line, strings.Join(texts, "; ")
}

// maxShaped is how many commands of a request are compared.
const maxShaped = 64

// withColumns adds the columns that a statement sets to its label, unless that shows them all.
func withColumns(label, columns string) string {
	lead, assignments := label, ""
	if at := strings.LastIndex(strings.ToUpper(label), " SET "); at >= 0 {
		lead, assignments = label[:at], label[at:]
	}
	for column := range strings.SplitSeq(columns, ", ") {
		if !strings.Contains(assignments, column) {
			return clip.Width(lead+" SET "+columns+" …", maxColumns)
		}
	}
	return label
}

// TellApart returns what to add to the line of a request, so that it differs from that of another. Both arguments are whole texts
// of Wording.
func TellApart(whole, other string) string {
	words, others := strings.Fields(whole), strings.Fields(other)
	same := 0
	for same < min(len(words), len(others)) && words[same] == others[same] {
		same++
	}
	return " (… " + clip.Width(strings.Join(words[max(same-1, 0):], " "), maxLabel/2) + ")"
}
