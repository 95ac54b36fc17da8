package volume

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/passfd"
	"github.com/distkit/dist/internal/sys/procfs"
)

// Sync does what syncfs(fd) by a thread of the node should, or sync() if fd is -1: Linux passes neither
// on to FUSE. The thread must be waiting in that call. A descriptor of another file system syncs nothing.
func (v *Volume) Sync(thread, fd int) syscall.Errno {
	root := v.layout().RealDisk()
	if Fallback() == nil {
		root, _ = filepath.EvalSymlinks(v.at)
	}
	onDisk := func(fd int) bool {
		var path string
		var err error
		procfs.AsOwner(thread, func() { path, err = os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", thread, fd)) })
		return errors.Is(err, os.ErrPermission) || strings.HasPrefix(path+"/", root+"/") // if in doubt, assume that the store has synced its disk
	}
	if fd != -1 && !onDisk(fd) {
		return 0
	}
	writeBack(thread, onDisk)
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return unix.EIO
	}
	defer unix.Close(pair[0])
	v.syncing.Lock()
	if err = os.ErrClosed; v.socket != nil {
		err = passfd.Send(int(v.socket.Fd()), thread, pair[1])
	}
	v.syncing.Unlock()
	unix.Close(pair[1])
	var errno syscall.Errno
	if err == nil {
		_, err = passfd.Receive(pair[0], &errno)
	}
	if err != nil {
		return unix.EIO
	}
	return errno
}

// connect creates the socket of a mount, and returns the server's end.
func (s *Started) connect() (int, error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, os.NewSyscallError("socketpair", err)
	}
	s.v.syncing.Lock()
	defer s.v.syncing.Unlock()
	s.socket = os.NewFile(uintptr(pair[0]), "mount")
	s.v.socket = s.socket
	return pair[1], nil
}

// disconnect stops the tracing, and returns when the server has released the locks of the mount, or seems to be stuck.
func (s *Started) disconnect() {
	s.v.syncing.Lock()
	defer s.v.syncing.Unlock()
	if s.released != nil {
		close(s.released)
		s.released = nil
	}
	if s.socket == nil {
		return
	}
	if s.v.socket == s.socket {
		s.v.socket = nil
	}
	fd := int(s.socket.Fd())
	unix.Shutdown(fd, unix.SHUT_WR)
	for {
		if _, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 1000); err != unix.EINTR {
			break
		}
	}
	s.socket.Close()
	s.socket = nil
}

// writeBack writes back the dirty mapped pages of the files that a thread has open: closing any copy of a descriptor does that.
// The kernel's own writeback for the call comes too late, and the server must not ask for it, since it could not be killed while
// it waits for itself.
func writeBack(thread int, onDisk func(fd int) bool) {
	status, _ := host.Read(fmt.Sprintf("/proc/%d/status", thread))
	pid, _ := strconv.Atoi(host.Value(status, "Tgid:"))
	pidfd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return
	}
	defer unix.Close(pidfd)
	fds, _ := procfs.Numbers(fmt.Sprintf("/proc/%d/fd", thread))
	for _, fd := range fds {
		if onDisk(fd) {
			if copied, err := unix.PidfdGetfd(pidfd, fd, 0); err == nil {
				unix.Close(copied)
			}
		}
	}
}
