package search

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/excuse"
	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
)

// Counts returns "12 trials (1 unknown), 3400 operations".
func (t *Tally) Counts() string {
	var odd []string
	for _, v := range []judge.Verdict{judge.Unknown, judge.Known, judge.Skipped} {
		if n := t.verdicts[v]; n > 0 {
			odd = append(odd, fmt.Sprint(n, " ", v))
		}
	}
	text := plural.Of(t.Trials(), "trial")
	if odd != nil {
		text += " (" + strings.Join(odd, ", ") + ")"
	}
	return text + ", " + plural.Of(t.operations, "operation")
}

// Details returns what was covered and what was not, as lines that each begin with a newline.
func (t *Tally) Details() string {
	hit, never := t.byHits()
	if len(t.hits) == 0 && t.Trials() > 0 {
		hit = []string{"none, because no fault was injected"}
	}
	for _, action := range t.offered.names(true) {
		if t.goal.Tries == 0 && !t.planned[action] { // as when every trial destroys data
			never = append(never, action+" (never called)")
		}
	}
	lines := line("hits", strings.Join(hit, ", ")) +
		line("never hit", strings.Join(never, ", ")) +
		line("never answered a client", strings.Join(t.reached.names(false), ", ")) +
		line("left out of some or all trials", strings.Join(t.leftOut.names(true), "; "))
	if t.outage >= time.Millisecond && t.goal.Tries == 0 {
		lines += line("longest outage", t.outage.Round(time.Millisecond).String())
	}
	for _, change := range t.adapted.names(true) {
		lines += line("adapted", change)
	}
	if t.Untried > 0 {
		lines += line("not tried", plural.Of(t.Untried, "combination")+` of the new choices: add those that matter to "choices", or raise "tries"`)
	}
	if t.operations == 0 && t.goal.For > 0 && t.verdicts[judge.Passed] > 0 {
		lines += line("note", "without a workload or a history, only the test's own checks can show that the faults met any work")
	}
	for _, limit := range t.limits.names(true) {
		lines += line("note", limit)
	}
	if len(t.sometimes) > 0 {
		lines += line("Sometimes assertions", fmt.Sprintf("%d of %d held", len(t.sometimes.names(true)), len(t.sometimes)))
	}
	for _, name := range t.sometimes.names(false) {
		lines += line("  never held", name)
	}
	for _, e := range excuse.Table {
		lines += t.excuseLines(e)
	}
	return lines
}

func (t *Tally) excuseLines(e *excuse.Excuse) string {
	used := t.excuses[e.Name]
	if used.count == 0 {
		return ""
	}
	first := used.first.Failure.Line()
	if t.verdicts[judge.Unknown] > t.verdicts[judge.Passed] { // then it is all that explains the search's failure
		first = strings.ReplaceAll(inert.Text(used.first.Failure.Text), "\n", "\n    ")
	}
	lines := line("excused", e.Line(used.count)) + line("  the first", first) + line("  its artifacts", used.first.Artifacts)
	for _, subject := range slices.Sorted(maps.Keys(used.examples)) {
		label := "  the last"
		if subject != "" {
			label += " of " + subject
		}
		lines += line(label, excerpt.FirstLine(used.examples[subject]))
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

// byHits returns the kinds of faults that have hit, or may have, and those that have not.
func (c *coverage) byHits() (hit, never []string) {
	for _, kind := range slices.Sorted(maps.Keys(c.hits)) {
		switch {
		case c.hits[kind] > 0:
			hit = append(hit, fmt.Sprint(kind, " ", c.hits[kind]))
		case c.uncounted[kind]:
			hit = append(hit, kind+" (not counted)")
		default:
			never = append(never, kind)
		}
	}
	return hit, never
}

// IdleSteps returns a line, after a newline, for each step of a plan that no replay has executed.
func (t *Tally) IdleSteps(steps []faultplan.Step) (lines string) {
	for i, step := range steps {
		if t.Trials() > 0 && t.idle[i] == t.Trials() {
			lines += fmt.Sprintf("\nstep %d had no effect in any try, so the plan may no longer test the original failure: %s", i+1, step.Text(i))
		}
	}
	return lines
}
