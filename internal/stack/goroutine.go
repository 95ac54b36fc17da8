package stack

import (
	"runtime"
	"runtime/debug"
	"strings"
)

// Goroutine returns the id of the calling goroutine, and that of its creator, or "" if it has none.
func Goroutine() (id, parent string) { return IDs(string(debug.Stack())) }

// IDs is Goroutine for the goroutine whose trace is given.
func IDs(trace string) (id, parent string) {
	id, _, _ = strings.Cut(strings.TrimPrefix(trace, "goroutine "), " ")
	_, creator, _ := strings.Cut(trace, "\ncreated by ")
	creator, _, _ = strings.Cut(creator, "\n")
	_, parent, _ = strings.Cut(creator, " in goroutine ")
	return id, parent
}

// ID returns the id of the calling goroutine.
func ID() string {
	var head [32]byte
	id, _, _ := strings.Cut(strings.TrimPrefix(string(head[:runtime.Stack(head[:], false)]), "goroutine "), " ")
	return id
}
