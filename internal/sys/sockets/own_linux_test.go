package sockets

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestOwn(t *testing.T) {
	open := func() (fd int, inode uint32) {
		fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		var st unix.Stat_t
		if err == nil {
			err = unix.Fstat(fd, &st)
		}
		if err != nil {
			t.Fatal(err)
		}
		return fd, uint32(st.Ino)
	}
	var inodes [3]uint32
	for i := range inodes {
		var fd int
		fd, inodes[i] = open()
		defer unix.Close(fd)
	}
	fd, closed := open()
	unix.Close(fd)

	// The search passes the first socket on its way to the second, and resumes for the third.
	var own Own
	for _, inode := range []uint32{inodes[1], inodes[0], inodes[2], closed, inodes[1]} {
		if got, err := own.Has(inode); got != (inode != closed) || err != nil {
			t.Errorf("Has(%d) = %t, %v; open: %v, closed: %d", inode, got, err, inodes, closed)
		}
	}
}
