package report

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/search/replay"
)

// mostStories is how many failed tests have a story on the page. The others appear only in the list
// of tests.
const mostStories = 100

// A pageStory is a Story as the page shows it, by the template in story.html.
type pageStory struct {
	Index int // the index of the test
	*Test
	Root  *Failure      // nil if the test's own message explains the failure
	Trial *replay.Trial // nil for a scripted test
	Folds []fold
	Steps []pageStep

	HasMessages bool // the page has a diagram of them
}

// A fold is a list of other failures that is initially collapsed.
type fold struct {
	Class, Title string
	Count        int
	List         []Failure
}

type pageStep struct {
	Step
	When   string
	Who    string
	Marked template.HTML
}

func storiesOf(a *Analysis, trial *replay.Trial, diagrams []sequence) (stories []pageStory) {
	for i := range a.Tests {
		t := &a.Tests[i]
		if len(t.Failures) == 0 || len(stories) == mostStories {
			continue
		}
		s := pageStory{Index: i, Test: t, Trial: trial}
		s.HasMessages = slices.ContainsFunc(diagrams, func(d sequence) bool { return d.Test == i && len(d.Rows) > 0 })
		root := &t.Failures[0]
		// The test's message is more informative than the call or the fault whose error it reports, but
		// less informative than a crash.
		if k := events.Kind(root.Kind); len(t.Story.Said) == 0 || k == events.Exit || k == events.Diagnose {
			s.Root = root
		}
		before, after := fold{Class: "before", Title: "Earlier errors"}, fold{Class: "after", Title: "What followed", Count: t.Omitted}
		for _, f := range t.Failures[1:] {
			to := &before
			if f.Consequence {
				to = &after
			}
			to.Count, to.List = to.Count+1, append(to.List, f)
		}
		for _, f := range []fold{before, after} {
			if f.Count > 0 {
				s.Folds = append(s.Folds, f)
			}
		}
		for _, step := range t.Story.Steps {
			who := strings.ReplaceAll(step.Nodes, ",", ", ")
			text := step.Text
			if step.Nodes != "" { // the adjacent column already shows the nodes
				text = strings.Replace(strings.TrimPrefix(text, step.Nodes+" "), " on "+step.Nodes, "", 1)
			}
			s.Steps = append(s.Steps, pageStep{step, instant(step.At-t.Zero, root.At-t.Zero), cmp.Or(who, "test"), t.Story.marked(text)})
		}
		stories = append(stories, s)
	}
	return stories
}

// instant formats a time on a test's clock, in the unit that suits the time of the failure.
func instant(d, failure time.Duration) string {
	if failure < time.Second {
		return fmt.Sprintf("%.3f ms", d.Seconds()*1e3)
	}
	return fmt.Sprintf("%.4f s", d.Seconds())
}

// brief formats a duration with three significant digits.
func brief(d time.Duration) string {
	v, unit := float64(d)/1e3, " µs"
	switch {
	case d >= 100*time.Second:
		return d.Round(time.Second).String()
	case d >= time.Second:
		v, unit = d.Seconds(), " s"
	case d >= time.Millisecond:
		v, unit = float64(d)/1e6, " ms"
	}
	return strconv.FormatFloat(v, 'g', 3, 64) + unit
}

// marked returns text as HTML, highlighting the words that it has in common with the failure.
func (s *Story) marked(text string) template.HTML {
	var b strings.Builder
	for len(text) > 0 {
		between := len(text) - len(strings.TrimLeftFunc(text, isBetween))
		b.WriteString(template.HTMLEscapeString(text[:between]))
		text = text[between:]
		end := strings.IndexFunc(text, isBetween)
		if end < 0 {
			end = len(text)
		}
		word := template.HTMLEscapeString(text[:end])
		if s.telling[strings.ToLower(text[:end])] && utf8.RuneCountInString(text[:end]) > 1 {
			word = "<mark>" + word + "</mark>"
		}
		b.WriteString(word)
		text = text[end:]
	}
	return template.HTML(b.String())
}

// lanesOf returns the lanes of nodes, a list in the format of events.Nodes.
func lanesOf(lanes map[Lane]int, cluster, nodes string) []int {
	of := []int{}
	for _, name := range events.Names(nodes) {
		if l, ok := lanes[Lane{cluster, name}]; ok {
			of = append(of, l)
		}
	}
	slices.Sort(of)
	return slices.Clone(slices.Compact(of)) // do not keep the large array: a short range can name the same nodes many times
}
