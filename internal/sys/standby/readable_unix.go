//go:build unix

package standby

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// readable reports whether a read would return at once, even if only with an error.
func readable(file syscall.Conn) bool {
	raw, err := file.SyscallConn()
	if err != nil {
		return true
	}
	n := 0
	err = raw.Control(func(fd uintptr) { n, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0) })
	return err != nil || n > 0
}
