package distkit

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/report"
)

// This file has what distkit report prints of a failure's messages, for those who have no browser at hand.

const maxMessageClues = 5

// witnessOf returns the operations that prove the anomaly in a test's story, or nil.
func witnessOf(t *report.Test, run *report.Run, dir string) traffic.Witness {
	for _, s := range t.Story.Steps {
		if events.Kind(s.Kind) != events.Anomaly {
			continue
		}
		log, anomalies, err := oplog.ReadSaved(dir, run.Events[s.Events[0]].File)
		if err != nil || len(anomalies) == 0 { // the page says why
			return nil
		}
		witness := make(traffic.Witness)
		ops, names := log.Evidence(anomalies[0])
		for k, i := range ops {
			witness[traffic.Operation{Client: log.Ops[i].Client, Call: t.Zero + log.Ops[i].Call}] = names[k]
		}
		return witness
	}
	return nil
}

// cluesOf returns a line for the last late or lost message of each label, and for the log lines and states in a test's story. They are in
// order of time, on the page's clock. It leaves out the messages of operations other than those of the witness, which may be nil.
func cluesOf(t *report.Test, witness traffic.Witness, messages []traffic.Message) (lines []string) {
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
		case events.Log, events.State:
			clues = append(clues, clue{s.At, s.Nodes + ": " + s.Text})
		case events.Anomaly, events.Check:
			until = s.At
		}
	}
	witness = witness.FollowedIn(messages)
	named := make(map[string]bool)
	add := func(isClue func(*traffic.Message) bool, text func(*traffic.Message) string) {
		for i := range slices.Backward(messages) {
			m := &messages[i]
			if isClue(m) && t.Begin <= m.At && m.At <= until && !named[m.Label] && len(named) < maxMessageClues {
				named[m.Label] = true
				clues = slices.Insert(clues, 0, clue{m.End(), text(m)})
			}
		}
	}
	add(func(m *traffic.Message) bool { return witness.Has(m) && (m.IsLateOrLost() || m.IsInVain()) },
		func(m *traffic.Message) string {
			return fmt.Sprintf("%v, in operation %s of the anomaly", m, witness[m.Op])
		})
	add(func(m *traffic.Message) bool { return !witness.Has(m) && !witness.Excludes(m) && m.IsLateOrLost() },
		func(m *traffic.Message) string { return m.String() + " (only nearby in time)" })
	slices.SortStableFunc(clues, func(a, b clue) int { return cmp.Compare(a.at, b.at) })
	for _, c := range clues {
		lines = append(lines, fmt.Sprintf("%.4f s  %s", (c.at-t.Zero).Seconds(), c.text))
	}
	return lines
}
