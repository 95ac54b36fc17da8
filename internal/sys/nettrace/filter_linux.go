package nettrace

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/launcher"
)

// Available returns why processes cannot be traced here, or nil.
func Available() error { return available() }

var available = sync.OnceValue(func() (err error) {
	launcher.OnDisposableThread(func() {
		var fd int
		if fd, err = install(); err != nil {
			return
		}
		defer unix.Close(fd)
		if resume(uintptr(fd), 0) != unix.ENOENT {
			err = errors.New("tracing needs Linux 5.5")
		}
	})
	return err
})

// Start calls start, and traces the processes that it forks on its own goroutine. observe gets
// their calls one at a time, each before it takes effect. If Start fails, start was not called.
//
// Tracing ends when the last process has exited, or when done is closed. In a process that is
// still alive then, the traced calls fail with ENOSYS.
func Start(start func(), observe func(Call), done <-chan struct{}) (err error) {
	if err := Available(); err != nil {
		return err
	}
	launcher.OnDisposableThread(func() {
		var fd int
		if fd, err = install(); err == nil {
			go serve(fd, observe, done)
			start()
		}
	})
	return err
}

// install puts the filter on the calling thread, and returns the descriptor for notifications.
func install() (int, error) {
	var arch uint32
	switch runtime.GOARCH { // the offsets in this package are for 64 bits, little endian
	case "amd64":
		arch = unix.AUDIT_ARCH_X86_64
	case "arm64":
		arch = unix.AUDIT_ARCH_AARCH64
	default:
		return -1, errors.New("tracing needs amd64 or arm64")
	}
	const (
		load = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS // from struct seccomp_data
		jeq  = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
		ret  = unix.BPF_RET | unix.BPF_K
	)
	filter := []unix.SockFilter{
		{Code: load, K: 4},
		{Code: jeq, K: arch, Jf: 8},
		{Code: load, K: 0},
		{Code: jeq, K: unix.SYS_CONNECT, Jt: 5},
		{Code: jeq, K: unix.SYS_SENDMSG, Jt: 4},
		{Code: jeq, K: unix.SYS_SENDMMSG, Jt: 3},
		{Code: jeq, K: unix.SYS_SENDTO, Jf: 3},
		{Code: load, K: 16 + 5*8}, // the length of the address: send(2) has none
		{Code: jeq, K: 0, Jt: 1},
		{Code: ret, K: unix.SECCOMP_RET_USER_NOTIF},
		{Code: ret, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	// This is no sandbox, so older kernels need not slow the process down against Spectre.
	flags := uintptr(unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW)
	optional := uintptr(unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV) // fewer EINTR; Linux 5.19
	for restricted := false; ; {
		fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags|optional, uintptr(unsafe.Pointer(&program)))
		switch {
		case errno == 0:
			return int(fd), nil
		case errno == unix.EINVAL && optional != 0:
			optional = 0
		case errno == unix.EACCES && !restricted:
			restricted = true
			unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
		default:
			return -1, fmt.Errorf("install a seccomp filter: %w", errno)
		}
	}
}

// gainsPrivileges reports whether an executable is setuid or setgid, or has file capabilities.
func gainsPrivileges(path string) bool {
	info, err := os.Stat(path)
	if err != nil {
		return false
	}
	_, err = unix.Getxattr(path, "security.capability", nil)
	return err == nil && os.Geteuid() != 0 || info.Mode()&(os.ModeSetuid|os.ModeSetgid) != 0
}

// serve answers the notifications of one filter, and closes fd.
func serve(fd int, observe func(Call), done <-chan struct{}) {
	unix.SetNonblock(fd, true) // for Go's poller
	f := os.NewFile(uintptr(fd), "seccomp")
	ended := make(chan struct{})
	defer close(ended)
	go func() {
		select {
		case <-done:
		case <-ended:
		}
		f.Close()
	}()
	raw, _ := f.SyscallConn() // fails only for a nil file
	drain := func(fd uintptr) (last bool) {
		for {
			// Receiving blocks in spite of O_NONBLOCK.
			p := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
			if _, err := unix.Poll(p, 0); err == unix.EINTR || p[0].Revents&unix.POLLERR != 0 {
				continue // POLLERR is how this descriptor reports a signal
			}
			if p[0].Revents&unix.POLLIN == 0 {
				return p[0].Revents != 0
			}
			var c Call
			if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&c))); errno == 0 {
				observe(c)
				resume(fd, c.id)
			}
		}
	}
	// If Go's poller meets that POLLERR, it refuses the descriptor until the next event.
	for raw.Read(drain) != nil {
		last := true
		raw.Control(func(fd uintptr) {
			unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 10)
			last = drain(fd)
		})
		if last {
			return
		}
	}
}

// resume lets a call proceed. It returns ENOENT if the caller no longer waits.
func resume(fd uintptr, id uint64) unix.Errno {
	response := struct { // seccomp_notif_resp
		id, _    uint64
		_, flags uint32
	}{id: id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	for {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&response))); errno != unix.EINTR {
			return errno
		}
	}
}
