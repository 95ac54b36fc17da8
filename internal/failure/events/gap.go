package events

// gap is the What of a Print that says what a test has not covered.
const gap = "gap"

// Gap returns the event for a line that says what a test has not covered.
func Gap(test, line string) Event { return Event{Kind: Print, What: gap, Test: test, Text: line} }

// Gaps returns the lines of the gaps among some events.
func Gaps(all []Event) (lines []string) {
	for i := range all {
		if e := &all[i]; e.Kind == Print && e.What == gap {
			lines = append(lines, e.Text)
		}
	}
	return lines
}
