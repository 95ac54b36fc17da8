// Package columns prints what several actors have done, in its order: a numbered row for each step, and a column for each actor.
package columns

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// A Table is such a list. Its texts must not have line breaks.
type Table struct {
	Heads []string
	Rows  []Row
	// Width, unless it is 0, is how many characters a line should have. For that, a cell may run into the columns to its right, so
	// each row must have only one.
	Width int
}

// A Row is a step.
type Row struct {
	Label string   // such as its number; at most four characters
	Cells []string // by the index of the head; may be shorter
}

// Add appends a row with one cell.
func (t *Table) Add(label string, column int, text string) {
	cells := make([]string, column+1)
	cells[column] = text
	t.Rows = append(t.Rows, Row{label, cells})
}

// minColumn is the width, in characters, below which the eye cannot tell columns apart.
const minColumn = 16

// String returns the lines of the table, without a final newline.
func (t Table) String() string {
	text, widest := t.format(1 << 20)
	for limit := t.Width; widest > t.Width && limit >= minColumn; limit -= 2 {
		text, widest = t.format(limit)
	}
	return text
}

// format lays out the table with columns that are no wider than a limit, or than their heads.
func (t Table) format(limit int) (text string, widest int) {
	widths := make([]int, len(t.Heads))
	for column, head := range t.Heads {
		widths[column] = utf8.RuneCountInString(head)
	}
	for _, row := range t.Rows {
		for column, cell := range row.Cells {
			widths[column] = max(widths[column], min(utf8.RuneCountInString(cell), limit))
		}
	}
	var lines []string
	for _, row := range append([]Row{{Cells: t.Heads}}, t.Rows...) {
		line := fmt.Sprintf("%4s", row.Label)
		for column, cell := range row.Cells {
			line += fmt.Sprintf("  %-*s", widths[column], cell)
		}
		line = strings.TrimRight(line, " ")
		lines, widest = append(lines, line), max(widest, utf8.RuneCountInString(line))
	}
	return strings.Join(lines, "\n"), widest
}
