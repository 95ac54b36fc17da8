package search

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/inert"
)

// Details returns Coverage, followed by the details that only this series knows.
func (t *Tally) Details() string {
	totals, uncalled := t.Totals, slices.DeleteFunc(t.offered.names(true), func(action string) bool { return t.planned[action] })
	if t.goal.Tries > 0 { // the saved plan already shows both
		totals.Outage, uncalled = 0, nil
	}
	lines := totals.Coverage(uncalled...)
	for _, change := range t.adapted.names(true) {
		lines += line("adapted", change)
	}
	lines += line("note", t.Doubt())
	for _, e := range excuse.Table {
		lines += t.excuseLines(e)
	}
	return lines
}

// Doubt says why the pass of a search may mean little, although it has no gap; "" if there is no such reason.
func (t *Tally) Doubt() string {
	hasChecks := slices.ContainsFunc(t.EvidenceItems, func(i evidence.Item) bool { return i.Kind == evidence.Check.Name && i.Met })
	if t.Operations == 0 && !hasChecks && t.goal.For > 0 && t.With(judge.Passed) > 0 && len(t.Hits) > 0 {
		return "without a workload or a history, only the test's own checks can show that the faults affected any work"
	}
	return ""
}

func (t *Tally) excuseLines(e *excuse.Excuse) string {
	used := t.excuses[e.Name]
	if t.Excused[e.Name] == 0 {
		return ""
	}
	first := used.first.Failure.Line()
	if t.With(judge.Unknown) > t.With(judge.Passed) { // then this is the only explanation of the search's failure
		first = strings.ReplaceAll(inert.Text(used.first.Failure.Text), "\n", "\n    ")
	}
	lines := line("excused", e.Line(t.Excused[e.Name])) + line("  the first", first) + line("  its artifacts", used.first.Artifacts)
	for _, subject := range slices.Sorted(maps.Keys(used.examples)) {
		label := "  the last"
		if subject != "" {
			label += " of " + subject
		}
		lines += line(label, excerpt.FirstLine(used.examples[subject]))
	}
	if e == excuse.SilentNode && t.goal.Tries == 0 { // it may have a bug, and the other excuses have their evidence
		lines += line("  to see the last such trial, run the test with", fmt.Sprint("DIST_ARTIFACTS_KEEP=always DIST_SEED=", used.seed))
	}
	return lines
}

// line returns a newline and a labelled text; "" if the text is empty.
func line(label, text string) string {
	if text == "" {
		return ""
	}
	return "\n" + label + ": " + text
}

// IdleSteps returns a line for each step of a plan that had no effect in any replay.
func (t *Tally) IdleSteps(steps []faultplan.Step) (lines []string) {
	for i, step := range steps {
		if t.isIdle(i) {
			lines = append(lines, fmt.Sprintf("step %d had no effect in any try, so the plan may no longer test the original failure: %s   [%s]", i+1, step.Text(i), t.whyIdle[i]))
		}
	}
	return lines
}

func (t *Tally) isIdle(step int) bool { return t.Trials() > 0 && t.idle[step] == t.Trials() }
