package nettrace

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/sys/launcher"
)

// Available returns an error if processes cannot be traced on this machine. If an infrastructure error leaves that open, it
// returns nil, so that a launch tries, and reports its failure.
func Available() error {
	if _, err := probe(); !infra.Is(err) {
		return err
	}
	return nil
}

var probe = infra.Once(func() (_ struct{}, err error) {
	launcher.OnDisposableThread(func() {
		var fd int
		if fd, err = install(true); err != nil {
			return
		}
		defer unix.Close(fd)
		if respond(uintptr(fd), proceed(0)) != unix.ENOENT {
			err = errors.New("tracing needs Linux 5.5")
		}
	})
	return struct{}{}, err
})

// start implements Launch. If it fails, it has not called the function start.
func (t Tracer) start(start func()) (err error) {
	launcher.OnDisposableThread(func() {
		var fd int
		if fd, err = install(true); err == nil {
			go t.Serve(fd)
			start()
		}
	})
	return err
}

// TraceSyncs makes the calling thread, which is about to execute the program at path, report its
// syncs, and returns the descriptor for [Tracer.Serve]. It returns false if the thread has a listener
// already, if the program would lose its privileges, and where nothing can be traced.
func TraceSyncs(path string) (fd int, ok bool) {
	if gainsPrivileges(path) {
		return -1, false
	}
	fd, err := install(false)
	return fd, err == nil
}

// unreported, as the second argument of syncfs, makes the filter let the call through. Linux ignores that argument.
const unreported = 0x64697374

// Syncfs calls syncfs(2) without notifying any tracer. On FUSE it only writes back mapped pages.
func Syncfs(fd int) { unix.Syscall(unix.SYS_SYNCFS, uintptr(fd), unreported, 0) }

// install puts the filter on the calling thread, and returns the descriptor for notifications. The filter reports syncs, and also
// network calls if network is set.
func install(network bool) (int, error) {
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
	other := uint8(9) // past the network calls
	if network {
		other = 2
	}
	filter := []unix.SockFilter{
		{Code: load, K: 4},
		{Code: jeq, K: arch, Jf: 12},
		{Code: load, K: 0},
		{Code: jeq, K: unix.SYS_SYNC, Jt: 9},
		{Code: jeq, K: unix.SYS_SYNCFS, Jf: other},
		{Code: load, K: 16 + 1*8},
		{Code: jeq, K: unreported, Jt: 7, Jf: 6},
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
	// This is not a sandbox, so older kernels need not slow the process down against Spectre.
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
		case errno == unix.EBUSY:
			return -1, fmt.Errorf("install a seccomp filter: %w: a process can have one seccomp listener, and the tests already run under one, as in WSL's mirrored networking mode", errno)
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

// Serve answers the notifications of one filter until tracing ends, and closes fd.
func (t Tracer) Serve(fd int) {
	unix.SetNonblock(fd, true) // for Go's poller
	f := os.NewFile(uintptr(fd), "seccomp")
	ended := make(chan struct{})
	defer close(ended)
	go func() {
		select {
		case <-t.Done:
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
			if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&c))); errno != 0 {
				continue
			}
			switch {
			case c.number != unix.SYS_SYNC && c.number != unix.SYS_SYNCFS:
				if t.Refuses != nil && t.Refuses(c) {
					respond(fd, response{id: c.id, err: -int32(unix.ECONNREFUSED)})
					continue
				}
				t.Observe(c)
			case t.Sync != nil:
				go func() {
					r := t.sync(c)
					raw.Control(func(fd uintptr) { respond(fd, r) })
				}()
				continue
			}
			respond(fd, proceed(c.id))
		}
	}
	// If Go's poller sees that POLLERR, it refuses the descriptor until the next event.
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

func (t Tracer) sync(c Call) response {
	if c.number == unix.SYS_SYNC {
		t.Sync(int(c.thread), -1)
		return response{id: c.id}
	}
	if fd := int32(c.args[0]); fd >= 0 {
		if errno := t.Sync(int(c.thread), int(fd)); errno != 0 {
			return response{id: c.id, err: -int32(errno)}
		}
	}
	return proceed(c.id)
}

// A response is a struct seccomp_notif_resp.
type response struct {
	id, _ uint64
	err   int32
	flags uint32
}

func proceed(id uint64) response {
	return response{id: id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
}

// respond returns ENOENT if the caller no longer waits.
func respond(fd uintptr, r response) unix.Errno {
	for {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&r))); errno != unix.EINTR {
			return errno
		}
	}
}
