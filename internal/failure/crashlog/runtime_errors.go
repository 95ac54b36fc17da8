package crashlog

import (
	"slices"
	"strings"
)

// runtimePanics are parts of the messages with which Go's runtime and packages sync and reflect panic.
var runtimePanics = []string{
	"runtime error", "entry in nil map", "send on closed channel", "close of closed channel", "close of nil channel",
	"interface conversion", "makechan:", "called using nil", "panic: sync: ", "panic: reflect",
}

// IsRuntimeError reports whether a text has the message of such a panic, even of one that was recovered.
func IsRuntimeError(text string) bool {
	return slices.ContainsFunc(runtimePanics, func(part string) bool { return strings.Contains(text, part) })
}
