//go:build !linux

package runner

func traced(int) (tracer int, stopped bool) { return -1, false }
