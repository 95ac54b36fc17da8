package stack

import (
	"slices"
	"strings"
)

// Of returns the trace of a goroutine, by its ID; "" if it has exited. It stops the world.
func Of(id string) string {
	for trace := range strings.SplitSeq(string(All()), "\n\n") {
		if strings.HasPrefix(trace, "goroutine "+id+" [") {
			return trace
		}
	}
	return ""
}

// machinery are the beginnings of the frames that run a user's function, or report its panic.
var machinery = []string{
	"github.com/distkit/dist.", "github.com/distkit/dist/runtime", "github.com/distkit/dist/internal/", "runtime/debug.Stack(", "panic(",
}

// Trim removes dist's own frames from the trace of a goroutine, unless it has no others.
func Trim(trace string) string {
	lines := strings.Split(strings.TrimSpace(trace), "\n")
	kept := lines[:1:1]
	for rest := lines[1:]; len(rest) > 0; {
		n := 1
		if len(rest) > 1 && strings.HasPrefix(rest[1], "\t") { // its position
			n = 2
		}
		ours := slices.ContainsFunc(machinery, func(prefix string) bool { return strings.HasPrefix(strings.TrimPrefix(rest[0], "created by "), prefix) })
		if !ours || strings.Contains(rest[n-1], "_test.go:") {
			kept = append(kept, rest[:n]...)
		}
		rest = rest[n:]
	}
	if len(kept) == 1 {
		return trace
	}
	return strings.Join(kept, "\n") + "\n"
}
