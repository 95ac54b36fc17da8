package transcript

import (
	"cmp"
	"fmt"
	"iter"
	"strings"
	"time"
)

// This file turns a transcript into the events of go test -json.

// Events yields the events of go test -json for a test, without their time and package. Their Output is that of go test -v. A test
// that has not ended counts as failed.
func (t *Test) Events() iter.Seq[Event] {
	return func(yield func(Event) bool) { t.emit(yield) }
}

func (t *Test) emit(yield func(Event) bool) (goesOn bool) {
	goesOn = yield(Event{Action: "run", Test: t.Name}) && yield(t.output("=== RUN   "+t.Name))
	for _, a := range t.Acts {
		switch {
		case !goesOn:
			return false
		case a.Subtest != nil:
			goesOn = a.Subtest.emit(yield)
		case a.Key != "":
			goesOn = yield(Event{Action: "attr", Test: t.Name, Key: a.Key, Value: a.Value})
		default:
			for line := range a.Lines() {
				goesOn = goesOn && yield(t.output("    "+line))
			}
		}
	}
	end := Event{Action: strings.ToLower(string(cmp.Or(t.Verdict, Fail))), Test: t.Name, Elapsed: new(t.Elapsed.Round(10 * time.Millisecond).Seconds())}
	return goesOn && yield(t.output(t.Headline())) && yield(end)
}

func (t *Test) output(line string) Event {
	return Event{Action: "output", Test: t.Name, Output: line + "\n"}
}

// Headline returns a line such as "--- FAIL: TestX (0.12s)".
func (t *Test) Headline() string {
	return fmt.Sprintf("--- %s: %s (%.2fs)", cmp.Or(t.Verdict, Fail), t.Name, t.Elapsed.Seconds())
}
