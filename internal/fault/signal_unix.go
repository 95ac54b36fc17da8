//go:build unix

package fault

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// SignalName returns a name such as "SIGHUP", which means the same in a container or pod. It returns "" for an unknown signal.
func SignalName(s syscall.Signal) string { return unix.SignalName(s) }
