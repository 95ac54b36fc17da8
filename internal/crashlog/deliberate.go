package crashlog

import (
	"slices"
	"strings"
)

// runtimePanics are parts of the messages with which Go's runtime and package sync panic.
var runtimePanics = []string{
	"runtime error", "nil map", "closed channel", "nil channel", "interface conversion", "makechan:", "called using nil", "panic: sync", "panic: reflect",
}

// IsDeliberate reports whether the message of a crash is that of a Go program's own call of panic.
func IsDeliberate(message string) bool {
	return strings.HasPrefix(message, "panic: ") && !slices.ContainsFunc(runtimePanics, func(part string) bool { return strings.Contains(message, part) })
}
