//go:build linux && (amd64 || arm64)

package clocks

// call calls a C function, on its own frame as the stack. Signals must be blocked.
func call(function, a, b uintptr) int64
