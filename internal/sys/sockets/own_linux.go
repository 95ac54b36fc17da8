package sockets

import (
	"bytes"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// Own returns the inodes of the sockets that this process has open. It asks the descriptors themselves,
// which is many times quicker than reading their links in /proc: a test binary with many clusters has
// hundreds, and looks at them for each new connection.
func Own() (inodes []uint64, err error) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return nil, err
	}
	_, status, _ = bytes.Cut(status, []byte("\nFDSize:"))
	status, _, _ = bytes.Cut(status, []byte("\n"))
	size, err := strconv.Atoi(string(bytes.TrimSpace(status)))
	for fd := range size {
		// Of other files, fstat may have to ask a file system that hangs.
		var st unix.Stat_t
		if _, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE); err == nil && unix.Fstat(fd, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFSOCK {
			inodes = append(inodes, st.Ino)
		}
	}
	return inodes, err
}
