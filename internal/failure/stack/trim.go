package stack

import "strings"

// Trim removes dist's own frames from the trace of a goroutine, and those that report a panic. A trace that has
// no other frames is returned as it is.
func Trim(trace string) string {
	lines := strings.Split(strings.TrimSpace(trace), "\n")
	kept := lines[:1:1]
	for rest := lines[1:]; len(rest) > 0; {
		f, n := Frame{Function: parseCall(rest[0])}, 1
		if strings.HasPrefix(rest[0], creatorPrefix) {
			f.Function, _ = parseCreator(rest[0])
		}
		if len(rest) > 1 && strings.HasPrefix(rest[1], "\t") {
			f.File, f.Line, _ = parsePosition(rest[1])
			n = 2
		}
		if !f.IsOwn() && !f.IsPanic() && f.Function != "runtime/debug.Stack" {
			kept = append(kept, rest[:n]...)
		}
		rest = rest[n:]
	}
	if len(kept) == 1 {
		return trace
	}
	return strings.Join(kept, "\n") + "\n"
}
