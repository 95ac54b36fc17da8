package testify

import (
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

// A Report is a failure message without the values in it, which vary between runs.
type Report struct {
	File    string // of the assertion
	Line    int
	Error   string   // in one line
	Message string   // the message that the caller passed
	Fields  []string // the fields in which two structs differ
}

var (
	// values matches the dumps of values at the end of an error.
	values = lazy.Regexp(`(?:\bexpected *: |extra elements in |\{[^"]|[\w.]+\{|goroutine \d).*`)
	// dumpedError matches an error as %#v prints it, with a submatch for its text.
	dumpedError = lazy.Regexp(`&[\w.]+\{(?:s|msg):("(?:\\.|[^"\\])*").*`)
	// changedField matches a line of a diff.
	changedField = lazy.Regexp(`^- +(\w+): `)
)

// Parse reads a message. ok is false if it is not a message from testify.
func Parse(text string) (r Report, ok bool) {
	parts := sections(text)
	if len(parts["Error:"]) == 0 {
		return r, false
	}
	r.Error = dumpedError().ReplaceAllString(strings.Join(parts["Error:"], " "), "$1")
	r.Error, r.Message = values().ReplaceAllString(r.Error, ""), strings.Join(parts["Messages:"], " ")
	for _, line := range parts["Diff:"] {
		if m := changedField().FindStringSubmatch(line); m != nil {
			r.Fields = append(r.Fields, m[1])
		}
	}
	if trace := parts["Error Trace:"]; len(trace) > 0 {
		if colon := strings.LastIndexByte(trace[0], ':'); colon > 0 {
			r.File = trace[0][:colon]
			r.Line, _ = strconv.Atoi(trace[0][colon+1:])
		}
	}
	return r, true
}

// GaveUp reports whether a message is the timeout of Eventually or EventuallyWithT.
func GaveUp(text string) bool { return strings.Contains(text, "Condition never satisfied") }
