package explore

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/excuse"
	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/scope"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
)

// coverage sums up the outcomes of trials. Its size does not depend on their number.
type coverage struct {
	earliest   outcome // that has ended
	verdicts   [canceled]int
	operations int
	exposed    int              // operations during Faults
	hits       map[string]int64 // by kind, of those that were planned or injected
	uncounted  map[string]bool  // kinds that were injected where hits cannot be counted
	planned    map[string]bool  // kinds of steps
	leftOut    map[string]bool
	limits     []string // sorted
	sometimes  scope.Flags
	reached    scope.Flags // by node

	actionErrors map[string]string // by action: the last

	missed  map[int]int // by index: in how many trials that step had no effect
	excuses map[*excuse.Excuse]int
	excused map[*excuse.Excuse]outcome // the first trial with each excuse for its verdict
	slowest time.Duration              // of the trials that passed
	stuck   *outcome                   // the longest of the trials that were cut off, and not starved
	skipped string                     // why the first skipped trial was
}

func (c *coverage) init() {
	if c.hits == nil {
		c.hits, c.uncounted, c.planned, c.leftOut = map[string]int64{}, map[string]bool{}, map[string]bool{}, map[string]bool{}
		c.actionErrors = map[string]string{}
		c.missed, c.excuses, c.excused = map[int]int{}, map[*excuse.Excuse]int{}, map[*excuse.Excuse]outcome{}
	}
}

func (c *coverage) add(o outcome) {
	if c.init(); c.trials() == 0 {
		c.earliest = o
	}
	c.verdicts[o.verdict]++
	c.operations, c.exposed = c.operations+o.operations, c.exposed+o.exposed
	for _, step := range o.plan.Steps {
		c.hits[step.Name()] += 0 // also if its trigger never fired
		c.planned[step.Name()] = true
	}
	for kind, n := range o.hits {
		c.hits[kind] += max(n, 0)
		c.uncounted[kind] = c.uncounted[kind] || n < 0
	}
	for _, what := range o.leftOut {
		c.leftOut[what] = true
	}
	c.limits = slices.Compact(slices.Sorted(slices.Values(append(c.limits, o.limits...))))
	c.sometimes.Merge(o.sometimes)
	c.reached.Merge(o.reached)
	maps.Copy(c.actionErrors, o.actionErrors)
	for step := range o.missed {
		c.missed[step]++
		c.excuses[excuse.Missed]++
	}
	for e, n := range o.excuses {
		c.excuses[e] += n
	}
	switch {
	case o.verdict == passed:
		c.slowest = max(c.slowest, o.took)
	case o.verdict == skipped && c.skipped == "":
		c.skipped = o.failure
	case o.excuse != nil:
		if c.excuses[o.excuse]++; c.excuses[o.excuse] == 1 {
			c.excused[o.excuse] = o
		} else {
			discard(o) // only the first keeps its artifacts
		}
	}
}

// addCutOff counts a trial that has not run to its end.
func (c *coverage) addCutOff(o outcome) {
	c.init()
	if c.excuses[excuse.CutOff]++; !o.starved && (c.stuck == nil || o.took > c.stuck.took) {
		c.stuck = &o
	}
}

func (c *coverage) trials() (n int) {
	for _, count := range c.verdicts {
		n += count
	}
	return n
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

// missedAll reports whether there were faults, and none has hit. If there were steps, only they count:
// the test's own faults may be a mere setting, such as a faster clock.
func (c *coverage) missedAll() bool {
	for kind, n := range c.hits {
		if (n > 0 || c.uncounted[kind]) && (c.planned[kind] || len(c.planned) == 0) {
			return false
		}
	}
	return len(c.hits) > 0
}

// counts returns "12 trials (1 unknown), 3400 operations".
func (c *coverage) counts() string {
	var odd []string
	for _, v := range []verdict{unknown, known, skipped} {
		if n := c.verdicts[v]; n > 0 {
			odd = append(odd, fmt.Sprint(n, " ", v))
		}
	}
	text := plural.Of(c.trials(), "trial")
	if odd != nil {
		text += " (" + strings.Join(odd, ", ") + ")"
	}
	return text + ", " + plural.Of(c.operations, "operation")
}

// details returns what was covered and what was not, as lines that each begin with a newline.
func (c *coverage) details() string {
	var b strings.Builder
	line := func(label, separator string, items ...string) {
		if len(items) > 0 && items[0] != "" {
			fmt.Fprintf(&b, "\n%s: %s", label, strings.Join(items, separator))
		}
	}
	hit, never := c.byHits()
	if len(c.hits) == 0 && c.trials() > 0 {
		hit = []string{"none, because no fault was injected"}
	}
	line("hits", ", ", hit...)
	line("never hit", ", ", never...)
	line("never answered a client", ", ", c.reached.Never()...)
	line("left out of some or all trials", "; ", slices.Sorted(maps.Keys(c.leftOut))...)
	for _, limit := range c.limits {
		line("note", "", limit)
	}
	unmet := c.sometimes.Never()
	if len(c.sometimes) > 0 {
		fmt.Fprintf(&b, "\nSometimes assertions: %d of %d held", len(c.sometimes)-len(unmet), len(c.sometimes))
	}
	for _, name := range unmet {
		line("  never held", "", name)
	}
	for _, e := range excuse.Table {
		if n := c.excuses[e]; n > 0 {
			line("excused", "", e.Line(n))
			first := excerpt.FirstLine(c.excused[e].failure)
			if c.verdicts[unknown] > c.verdicts[passed] { // then it is all that explains the search's failure
				first = strings.ReplaceAll(inert.Text(c.excused[e].failure), "\n", "\n    ")
			}
			line("  the first", "", first)
			line("  its artifacts", "", c.excused[e].artifacts)
		}
		if e == excuse.ActionError {
			for _, name := range slices.Sorted(maps.Keys(c.actionErrors)) {
				line("  the last of "+name, "", excerpt.FirstLine(c.actionErrors[name]))
			}
		}
	}
	return b.String()
}

// idleSteps returns a line, after a newline, for each step of a plan that no replay has executed.
func (c *coverage) idleSteps(steps []faultplan.Step) (lines string) {
	for i, step := range steps {
		if c.trials() > 0 && c.missed[i] == c.trials() {
			lines += fmt.Sprintf("\nstep %d had no effect in any try, so the plan may no longer test the original failure: %s", i+1, step.Text(i))
		}
	}
	return lines
}
