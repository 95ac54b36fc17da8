package stack

import (
	"slices"
	"strings"
)

// A Goroutine is the stack trace of one goroutine.
type Goroutine struct {
	ID     string // decimal; "0" is a thread's scheduler stack
	Status string // "chan receive, 2 minutes, locked to thread"
	Labels string // its pprof labels as printed, with the braces; "" if there are none

	Frames  []Frame // innermost first, without those that the runtime has elided
	Creator Frame   // the go statement; zero for the main goroutine
	Parent  string  // the ID of the goroutine that ran the go statement; "" if unknown

	Lines []string // as printed, from the header on
}

// State returns the first part of the status: "chan receive".
func (g Goroutine) State() string {
	state, _, _ := strings.Cut(g.Status, ",")
	return state
}

// HasState reports whether the state begins with one of the prefixes. The runtime refines some states with a
// suffix, as in "select (no cases)".
func (g Goroutine) HasState(prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(g.Status, prefix) })
}

// Calls reports whether a function is on the stack, given its full name: "net/http.(*Server).Shutdown".
// For functions of dist, use [Goroutine.In].
func (g Goroutine) Calls(function string) bool {
	return slices.ContainsFunc(g.Frames, func(f Frame) bool { return f.Function == function })
}

// In reports whether a function of dist is on the stack.
func (g Goroutine) In(function Symbol) bool {
	return slices.ContainsFunc(g.Frames, func(f Frame) bool { return f.Is(function) })
}

// Place returns the positions of all frames as printed, with their code offsets. It changes when the goroutine moves
// from one blocking call to another, even within a line.
func (g Goroutine) Place() string {
	var positions strings.Builder
	for _, line := range g.Lines {
		if strings.HasPrefix(line, "\t") {
			positions.WriteString(line)
		}
	}
	return positions.String()
}

// String returns the trace as it was printed, without the final newline.
func (g Goroutine) String() string { return strings.Join(g.Lines, "\n") }
