//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"io"
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// The requests of ioctl(2) that any descriptor takes. Package unix lacks their names.
const (
	fionbio  = 0x5421
	fionclex = 0x5450
	fioclex  = 0x5451
)

func ioctl(t target, a Args) (int, syscall.Errno) {
	var n int
	var errno syscall.Errno
	switch request := uint32(a[1].Word); {
	case t.isPath():
		return 0, unix.EBADF
	case request == fioclex, request == fionclex:
		t.closeOnExec = request == fioclex
		return 0, 0
	case request == fionbio && *at[int32](a[2]) != 0:
		t.setFlags(t.flags | unix.O_NONBLOCK)
		return 0, 0
	case request == fionbio:
		t.setFlags(t.flags &^ unix.O_NONBLOCK)
		return 0, 0
	case request == unix.SIOCINQ:
		n, errno = t.unread()
	case request == unix.SIOCOUTQ && t.isSocket():
		n, errno = t.socket.OutputQueue()
	case request >= unix.TCGETS && request < fionclex: // nothing is a terminal
		return 0, unix.ENOTTY
	default:
		t.process.deny(fmt.Sprintf("the ioctl %#x", request))
		return 0, unix.ENOTTY
	}
	if errno == 0 {
		*at[int32](a[2]) = int32(n)
	}
	return 0, errno
}

// unread is FIONREAD.
func (d *description) unread() (int, syscall.Errno) {
	switch {
	case d.pipe != nil:
		return d.pipe.data.Len(), 0
	case d.inotify != nil:
		return d.socket.Queued(), 0
	case d.socket != nil:
		d.knowsInput = true
		return d.socket.InputQueue()
	case d.file != nil && d.file.Inode.Is(unix.S_IFREG):
		size, _ := d.file.Inode.Usage()
		offset, errno := d.file.SetOffset(0, io.SeekCurrent)
		return int(size - offset), errno
	}
	return 0, unix.ENOTTY
}
