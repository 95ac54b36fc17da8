package distkit

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/report"
)

// This file has what distkit report prints of a failure's messages, for those who have no browser at hand.

const maxMessageClues = 5

// cluesOf returns a line for the last late or lost message of each label, and for the log lines in a test's story. They are in
// order of time, on the page's clock.
func cluesOf(t *report.Test, messages []traffic.Message) (lines []string) {
	if len(t.Failures) == 0 || len(messages) == 0 {
		return nil
	}
	type clue struct {
		at   time.Duration
		text string
	}
	var clues []clue
	until := t.Failures[0].At
	for _, s := range t.Story.Steps {
		switch events.Kind(s.Kind) {
		case events.Log:
			clues = append(clues, clue{s.At, s.Nodes + ": " + s.Text})
		case events.Anomaly:
			until = s.At
		}
	}
	named := make(map[string]bool)
	for _, m := range slices.Backward(messages) {
		isClue := m.IsLateOrLost() && t.Begin <= m.At && m.At <= until
		if isClue && !named[m.Label] && len(named) < maxMessageClues {
			named[m.Label] = true
			clues = slices.Insert(clues, 0, clue{m.End(), m.String()})
		}
	}
	slices.SortStableFunc(clues, func(a, b clue) int { return cmp.Compare(a.at, b.at) })
	for _, c := range clues {
		lines = append(lines, fmt.Sprintf("%.4f s  %s", (c.at-t.Zero).Seconds(), c.text))
	}
	return lines
}
