// Package cause explains a simulated failure from the record of its shrunk trial: which operations of which goroutines have met, and
// who waits for whom. It is pure. Where it cannot tell which events matter it says so, since a wrong explanation is worse than none.
package cause

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/randstream"
	"github.com/distkit/dist/internal/sim/record"
	"github.com/distkit/dist/internal/text/columns"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
)

// A Cause is a failed trial that has been shrunk to single yields, and recorded.
type Cause struct {
	Record *record.Record // nil if the failure needs none
	Failure

	Yields    []vary.Single  // all that the trial has
	Yielded   []vary.Yielded // their lines
	IsMinimal bool           // the failure needs each of them
	Delay     time.Duration  // that they have to add up to; 0 for none, and if that is not known

	Streams []randstream.Stream // with other numbers from any of which the trial passes
	// Moment is the time of day at which the trial starts, "12:00:00.998", if it passes when that has another fraction of a second.
	Moment string

	// Source returns the lines of a file, by its name in a stack trace, or nil. They give locks and channels their names.
	Source func(file string) []string
	File   string // in which Dump has been saved; may be ""
}

// A Failure says which failure of a trial is meant.
type Failure struct {
	Test string        // that has failed; "" if that is not known
	At   time.Duration // of virtual time; 0 for the test's first failure, or else for the end of the record
	// ShowsBothSides says that its own text does, as that of a data race. A table could only distract from that.
	ShowsBothSides bool
}

const (
	// screen is how many lines a result should have with its cause, and width how many characters a row.
	screen, width = 40, 130
	// A table has between so many rows, depending on the room that its result leaves.
	minRows, maxRows = 10, 25
	// maxYields is how many yields a table shows. With more than fewYields in the trial, no few of them are the cause.
	maxYields, fewYields = 3, 5
)

// streamsNeeds completes "it needs".
var streamsNeeds = map[randstream.Kind]string{
	randstream.Number: "certain random numbers",
	randstream.Map:    "a certain order of the map",
	randstream.Select: "a certain choice among the ready cases of the select",
	randstream.Clock:  "certain numbers from the generator that is seeded with the time",
}

// Lines returns what is to be added to a result: the random numbers and a table of the operations that matter, and the goroutines
// that are blocked for good. Each may be missing. A nil Cause has no lines.
func (c *Cause) Lines(rest result.Text) (lines []string) {
	if c == nil {
		return nil
	}
	for _, d := range c.Streams {
		lines = append(lines, inert.Line(fmt.Sprintf("it needs %s at %s, in %s", streamsNeeds[d.Kind], d.At.Place(), lastName(d.At))))
	}
	if c.Moment != "" {
		lines = append(lines, "it depends on the moment within a second: it fails if it starts at "+c.Moment+", and passes at others")
	}
	if c.Record == nil {
		return lines
	}
	if delay := c.NeededDelay(); delay > 0 {
		lines = append(lines, fmt.Sprintf("it needs a delay of %v, as on a busy machine", delay.Round(10*time.Microsecond)))
	}
	l, w := newLog(c.Record, c.Failure), newWording(c.Record, c.Source)
	below := w.blocked(l.failedAt())
	if c.File != "" {
		below = append(below, result.Item{Label: "events", Text: c.File}.String())
	}
	const aboveRows = 2 // a doubt, and the heads
	rows, doubt := l.selectRows(c, min(max(screen-rest.Lines()-len(lines)-len(below)-aboveRows, minRows), maxRows))
	if (len(c.Streams) > 0 || c.Moment != "") && len(c.Yields) == 0 { // the order of the operations is not to blame
		return append(lines, below...)
	}
	if table := w.table(l, rows); len(table.Heads) > 1 || len(rows) > 1 && len(c.Yields) > 0 {
		if doubt != "" {
			lines = append(lines, doubt+":")
		}
		lines = append(lines, table.String())
	} else if len(c.Yields) > fewYields {
		lines = append(lines, fmt.Sprintf("dist cannot tell which of %d yields matter", len(c.Yields)))
	}
	return append(lines, below...)
}

func (w wording) table(l *log, rows []int) columns.Table {
	t := columns.Table{Width: width}
	var goroutines []int
	for n, i := range rows {
		e := l.Events[i]
		if !slices.Contains(goroutines, e.Goroutine) {
			goroutines = append(goroutines, e.Goroutine)
		}
		text := w.event(e)
		if e.Waits && l.isLast(i) && w.blockage(e.Goroutine) == forever {
			text = strings.Replace(text, "waits", "waits forever", 1)
		}
		t.Add(fmt.Sprint(n+1), slices.Index(goroutines, e.Goroutine), text)
	}
	t.Heads = w.names(goroutines)
	return t
}

// Dump returns all events of the record, one in each line.
func (c *Cause) Dump() []byte {
	r, w := c.Record, newWording(c.Record, c.Source)
	all := make([]int, len(r.Goroutines))
	for i := range all {
		all[i] = i
	}
	names := w.names(all)
	text := fmt.Appendf(nil, "%s of the user's code, by virtual time\n", plural.Of(len(r.Events), "event"))
	if r.Dropped > 0 {
		text = fmt.Appendf(text, "the record is truncated: it omits %d events that are not within %d events of a yield, a failure or the end\n", r.Dropped, record.Margin)
	}
	for _, e := range r.Events {
		at := e.At.String()
		if e.InBubble {
			at += fmt.Sprintf(" (%v in its bubble)", e.BubbleAt)
		}
		text = fmt.Appendf(text, "%s\t%s\t%s\n", at, names[e.Goroutine], w.event(e))
	}
	return text
}
