//go:build !unix

package standby

import "syscall"

// readable cannot tell here, where no node starts either.
func readable(syscall.Conn) bool { return true }
