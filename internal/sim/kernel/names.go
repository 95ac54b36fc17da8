//go:build linux && (amd64 || arm64)

package kernel

import (
	"strconv"
	"strings"
	"syscall"
)

// CallName returns the name of a system call, or its number if it has none.
func CallName(trap uintptr) string {
	number := strconv.FormatUint(uint64(trap), 10)
	_, rest, ok := strings.Cut(callNames, "\n"+number+" ")
	if !ok {
		return number
	}
	return strings.Fields(rest)[0]
}

// Refusal says what a process has done that has got the error Unsupported.
func Refusal(trap uintptr) string {
	switch {
	case trap == syscall.SYS_EXECVE:
		return "started another program (execve), which the simulated kernel cannot do"
	case hasCall(trap):
		return "made the system call " + CallName(trap) + " with arguments that the simulated kernel does not support"
	}
	return "made the system call " + CallName(trap) + ", which the simulated kernel lacks"
}
