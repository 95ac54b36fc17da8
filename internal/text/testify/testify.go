// Package testify reads the failure messages of github.com/stretchr/testify.
package testify

import "strings"

// Plain returns a test's message without testify's formatting. testify prints a table of the trace, the error, the test and the
// message, of which only the error and the message tell the reader anything new. The result has the message first, then the error
// on one line.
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

// sections returns the lines of testify's table, by their labels.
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
			label = line // the diff repeats values that the error already has
		}
		if line != "" {
			parts[label] = append(parts[label], line)
		}
	}
	return parts
}

// Unindent removes the margin that testify puts before the second and later lines of an error.
func Unindent(text string) string { return strings.ReplaceAll(text, "\n\t            \t", "\n") }

// Summary returns the first line of the Plain form of a message.
func Summary(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(Plain(text)), "\n")
	return line
}
