// Package testify reads the failure messages of github.com/stretchr/testify.
package testify

import "strings"

// Plain is what a test says, without the form that testify gives to it: a table of the trace, the
// error, the test and the message, of which the error and the message are new to people. The message
// comes first, then the error in a line.
func Plain(text string) string {
	parts := sections(text)
	if len(parts["Error:"]) == 0 {
		return text
	}
	all := parts["Error:"][0]
	for i, line := range parts["Error:"][1:] {
		if i > 0 {
			all += ","
		}
		all += " " + strings.Replace(line, "actual  :", "actual:", 1)
	}
	if message := strings.Join(parts["Messages:"], " "); message != "" {
		all = message + ": " + all
	}
	return all
}

// sections returns the lines of that table, by their labels.
func sections(text string) map[string][]string {
	if !strings.Contains(text, "Error Trace:") {
		return nil
	}
	parts := make(map[string][]string)
	label := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		for _, l := range []string{"Error Trace:", "Error:", "Test:", "Messages:"} {
			if rest, ok := strings.CutPrefix(line, l); ok {
				label, line = l, strings.TrimSpace(rest)
				break
			}
		}
		if line == "Diff:" {
			label = line // of values that the error has already
		}
		if line != "" {
			parts[label] = append(parts[label], line)
		}
	}
	return parts
}

// Unindent removes the margin that testify puts before the second and later lines of an error.
func Unindent(text string) string { return strings.ReplaceAll(text, "\n\t            \t", "\n") }

// Summary returns the first line of a message that is made Plain.
func Summary(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(Plain(text)), "\n")
	return line
}
