//go:build !unix

package standby

import "syscall"

// readable always returns true on this system, on which no node can start anyway.
func readable(syscall.Conn) bool { return true }
