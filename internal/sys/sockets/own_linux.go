package sockets

import (
	"bytes"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// Own finds sockets among the descriptors of this process. It asks the descriptors themselves, which is many times quicker than
// reading their links in /proc, and only as many as necessary: a test binary with many clusters has hundreds of descriptors, and
// looks for a socket at each new connection.
//
// No descriptor is asked twice, so an Own finds only sockets that are older than its first use. The zero Own is ready for use. It
// is not safe for concurrent use.
type Own struct {
	seen       map[uint32]bool
	next, size int // in the descriptor table
}

// Has reports whether this process has a socket open, by the 32 bits of its inode that [Diag] reports.
func (o *Own) Has(inode uint32) (bool, error) {
	if o.seen == nil {
		size, err := tableSize()
		if err != nil {
			return false, err
		}
		o.seen, o.size = make(map[uint32]bool), size
	}
	for ; !o.seen[inode] && o.next < o.size; o.next++ {
		// Check for a socket first: fstat on another file may have to ask a file system that hangs.
		var st unix.Stat_t
		if _, err := unix.GetsockoptInt(o.next, unix.SOL_SOCKET, unix.SO_TYPE); err == nil && unix.Fstat(o.next, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFSOCK {
			o.seen[uint32(st.Ino)] = true
		}
	}
	return o.seen[inode], nil
}

// tableSize returns a number that is higher than all open descriptors.
func tableSize() (int, error) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0, err
	}
	_, status, _ = bytes.Cut(status, []byte("\nFDSize:"))
	status, _, _ = bytes.Cut(status, []byte("\n"))
	return strconv.Atoi(string(bytes.TrimSpace(status)))
}
