package cause

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/record"
	"github.com/distkit/dist/internal/text/result"
)

// newCause returns a minimal cause for events such as "a lock mu", separated by commas: the goroutine, the operation with a question
// mark if it waits, and the object. The nth event is on line n.
func newCause(events string) *Cause {
	c := &Cause{Record: new(record.Record), IsMinimal: true, Source: func(string) []string { return nil }}
	var names []string
	for text := range strings.SplitSeq(events, ",") {
		words, r := strings.Fields(text), c.Record
		at := stack.Frame{Function: "p." + words[0], File: "/src/p.go", Line: len(r.Events) + 1}
		if !slices.Contains(names, words[0]) {
			names, r.Goroutines = append(names, words[0]), append(r.Goroutines, record.Goroutine{Root: at})
		}
		op, waits := strings.CutSuffix(words[1], "?")
		e := record.Event{Op: record.Op(op), Waits: waits, Goroutine: slices.Index(names, words[0]), Stack: len(r.Stacks)}
		if len(words) > 2 {
			e.Objects = []uint64{uint64(crc32.ChecksumIEEE([]byte(words[2])))}
		}
		if e.Op == record.Yield {
			c.Yields = append(c.Yields, vary.Single{})
		}
		r.Events, r.Stacks = append(r.Events, e), append(r.Stacks, []stack.Frame{at})
	}
	return c
}

func (c *Cause) text() string { return strings.Join(c.Lines(result.Text{}), "\n") }

// shown returns the lines of the events in the table.
func (c *Cause) shown() (lines []string) {
	for _, m := range regexp.MustCompile(`(?m)^ +\d+ .*p\.go:(\d+)$`).FindAllStringSubmatch(c.text(), -1) {
		lines = append(lines, m[1])
	}
	return lines
}

func TestRows(t *testing.T) {
	for name, test := range map[string]struct{ events, rows, doubt string }{
		"a check, and then the act":             {"a load x, a yield, b store y, b store x, a store x, t fail", "1 2 4 5 6", ""},
		"what comes only after a failure":       {"a send c, a yield, t receive c, t lock m, t fail, a lock m", "1 2 3 4 5 6", ""},
		"readers do not conflict":               {"a rlock m, a store x, a yield, b rlock m, b load x, t fail", "2 3 5 6", ""},
		"nor do unlocks and Done":               {"a done w, a unlock m, a store x, a yield, b done w, b unlock m, b load x, t fail", "3 4 7 8", ""},
		"before the delay, or after it":         {"b store x, a load x, a yield, b close c, a send c, b store x, t fail", "3 4 5 7", ""},
		"one that waits for the delayed":        {"b receive? c, a yield, t fail, a send c", "1 2 3 4", ""},
		"what the failing check has read":       {"a yield, b lock m, a lock m, c store x, t load x, t fail", "1 2 3 4 5 6", ""},
		"a delay in which nothing happens":      {"a lock n, a yield, a load x, a yield, b store x, t fail", "3 4 5 6", ""},
		"no conflict":                           {"a lock m, a yield, b lock n, t fail, a lock m", "2 4 5", "look for an unsynchronized variable"},
		"only a delay in which nothing happens": {"a lock n, a yield, a lock m, t fail", "2 3 4", "may only have shifted the clock"},
		"no yield":                              {"a store x, t load x, t fail", "1 2 3", "cannot tell which operations matter"},
		"a single goroutine":                    {"t store x, t load x, t fail", "", ""},
	} {
		c := newCause(test.events)
		doubt, _, hasDoubt := strings.Cut(c.text(), ":\n")
		if got := strings.Join(c.shown(), " "); got != test.rows || hasDoubt != (test.doubt != "") || !strings.Contains(doubt, test.doubt) {
			t.Errorf("%s: want the rows %s and the doubt %q:\n%s", name, test.rows, test.doubt, c.text())
		}
	}
}

func TestFailureIsShownAtTheTestsLine(t *testing.T) {
	c := newCause("a store x, a yield, t load x, t fail")
	c.Record.Stacks[3] = []stack.Frame{{Function: "assert.Equal", File: "/src/assert.go", Line: 11}, {Function: "p.TestA", File: "/src/p_test.go", Line: 7}}
	if got := c.text(); !strings.Contains(got, "fails, p_test.go:7") {
		t.Errorf("the table lacks the test's line:\n%s", got)
	}
}

func TestTimersThatAreDueDuringAPause(t *testing.T) {
	c := newCause("a timer, a timer, b timer, t sleep, a timer, a yield, t fail")
	c.Record.Events[4].InBubble = true
	for i, length := range []time.Duration{1, 5, 1, 2, 1, 2} {
		c.Record.Events[i].Length = length * time.Millisecond
	}
	if got, want := c.shown(), []string{"1", "4", "6", "7"}; !slices.Equal(got, want) || strings.Contains(c.text(), "unsynchronized variable") {
		t.Errorf("want the rows %v, and no doubt:\n%s", want, c.text())
	}
}

func TestWhoHasFilledTheChannel(t *testing.T) {
	c := newCause("a send c, a send d, b send? c")
	stuck := &c.Record.Goroutines[1]
	stuck.Blocked, stuck.IsLeaked = &c.Record.Events[2], true
	if want := "blocked forever:\n  b waits to send on a channel at p.go:3\n    before that, a sends on a channel at p.go:1"; c.text() != want {
		t.Errorf("got:\n%s", c.text())
	}
}

func TestManyYieldsShowLess(t *testing.T) {
	c := newCause(strings.Repeat("a load x, a yield, b store x, ", 20) + "a store x, c yield, t load y, t fail, c store y")
	c.IsMinimal = false
	if got, want := c.shown(), []string{"62", "63", "64", "65"}; !slices.Equal(got, want) || !strings.Contains(c.text(), "not sure which of 21 yields") {
		t.Errorf("want the rows %v, and a doubt:\n%s", want, c.text())
	}
}

func TestTableLeavesRoomForItsResult(t *testing.T) {
	var events string
	for _, g := range []string{"a", "b", "c"} {
		events += fmt.Sprintf("%[1]s load x, %[1]s load y, %[1]s yield, d store x, d store x, d store y, d store y, %[1]s store x, ", g)
	}
	c := newCause(events + "t fail")
	rest := result.Text{Headline: "it fails", Causes: make([]string, 20)}
	whole := c.shown()
	if rest.Causes = append(rest.Causes, c.Lines(rest)...); len(whole) != maxRows || rest.Lines() > screen || !strings.Contains(rest.String(), "it needs 3 yields") {
		t.Errorf("with room it has %d rows, and otherwise:\n%s", len(whole), rest)
	}
}

func TestNamesComeFromTheSource(t *testing.T) {
	c := newCause("a lock m, a send c, a yield, b receive c, b lock m, t fail")
	c.Source = func(string) []string {
		return []string{"\ts.shards[i].mu.Lock()", "go func() { s.out <- v }()", "", "select {", "a.Lock(); b.Lock()"}
	}
	for _, want := range []string{"locks s.shards[i].mu, p.go:1", "sends on s.out, p.go:2", "receives from s.out, p.go:4", "locks s.shards[i].mu, p.go:5"} {
		if !strings.Contains(c.text(), want) {
			t.Errorf("the table lacks %q:\n%s", want, c.text())
		}
	}
}
