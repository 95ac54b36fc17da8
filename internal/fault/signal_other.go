//go:build !unix

package fault

import "syscall"

// SignalName returns "", since this system has no signals.
func SignalName(syscall.Signal) string { return "" }
