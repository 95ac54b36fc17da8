package kernel

import (
	_ "embed" // for callNames
	"syscall"
	"time"
	"unsafe"

	"github.com/distkit/dist/internal/sim/kernel/unix"
)

const machineName = "x86_64"

type linkCount = uint64

//go:embed calls_amd64.txt
var callNames string

// legacyCalls has the calls that newer architectures lack. Code that was translated from C still makes them.
var legacyCalls = table{
	unix.SYS_OPEN:         adapt(unix.SYS_OPENAT, func(a Args) Args { return Args{cwd, a[0], a[1], a[2]} }),
	unix.SYS_CREAT:        adapt(unix.SYS_OPENAT, func(a Args) Args { return Args{cwd, a[0], {Word: unix.O_CREAT | unix.O_WRONLY | unix.O_TRUNC}, a[1]} }),
	unix.SYS_STAT:         adapt(unix.SYS_NEWFSTATAT, func(a Args) Args { return Args{cwd, a[0], a[1]} }),
	unix.SYS_LSTAT:        adapt(unix.SYS_NEWFSTATAT, func(a Args) Args { return Args{cwd, a[0], a[1], noFollow} }),
	unix.SYS_ACCESS:       adapt(unix.SYS_FACCESSAT, func(a Args) Args { return Args{cwd, a[0], a[1]} }),
	unix.SYS_MKDIR:        adapt(unix.SYS_MKDIRAT, func(a Args) Args { return Args{cwd, a[0], a[1]} }),
	unix.SYS_MKNOD:        adapt(unix.SYS_MKNODAT, func(a Args) Args { return Args{cwd, a[0], a[1]} }),
	unix.SYS_RMDIR:        adapt(unix.SYS_UNLINKAT, func(a Args) Args { return Args{cwd, a[0], {Word: unix.AT_REMOVEDIR}} }),
	unix.SYS_UNLINK:       adapt(unix.SYS_UNLINKAT, func(a Args) Args { return Args{cwd, a[0]} }),
	unix.SYS_RENAME:       adapt(unix.SYS_RENAMEAT, func(a Args) Args { return Args{cwd, a[0], cwd, a[1]} }),
	unix.SYS_LINK:         adapt(unix.SYS_LINKAT, func(a Args) Args { return Args{cwd, a[0], cwd, a[1]} }),
	unix.SYS_SYMLINK:      adapt(unix.SYS_SYMLINKAT, func(a Args) Args { return Args{a[0], cwd, a[1]} }),
	unix.SYS_READLINK:     adapt(unix.SYS_READLINKAT, func(a Args) Args { return Args{cwd, a[0], a[1], a[2]} }),
	unix.SYS_CHMOD:        adapt(unix.SYS_FCHMODAT, func(a Args) Args { return Args{cwd, a[0], a[1]} }),
	unix.SYS_CHOWN:        adapt(unix.SYS_FCHOWNAT, func(a Args) Args { return Args{cwd, a[0], a[1], a[2]} }),
	unix.SYS_LCHOWN:       adapt(unix.SYS_FCHOWNAT, func(a Args) Args { return Args{cwd, a[0], a[1], a[2], noFollow} }),
	unix.SYS_UTIME:        adapt(unix.SYS_UTIMENSAT, func(a Args) Args { return Args{cwd, a[0], fromUtimbuf(a[1])} }),
	unix.SYS_UTIMES:       adapt(unix.SYS_UTIMENSAT, func(a Args) Args { return Args{cwd, a[0], fromTimevals(a[1])} }),
	unix.SYS_FUTIMESAT:    adapt(unix.SYS_UTIMENSAT, func(a Args) Args { return Args{a[0], a[1], fromTimevals(a[2])} }),
	unix.SYS_PIPE:         adapt(unix.SYS_PIPE2, func(a Args) Args { return Args{a[0]} }),
	unix.SYS_EVENTFD:      adapt(unix.SYS_EVENTFD2, func(a Args) Args { return Args{a[0]} }),
	unix.SYS_EPOLL_CREATE: adapt(unix.SYS_EPOLL_CREATE1, func(Args) Args { return Args{} }),
	unix.SYS_EPOLL_WAIT:   adapt(unix.SYS_EPOLL_PWAIT, func(a Args) Args { return Args{a[0], a[1], a[2], a[3]} }),
	unix.SYS_INOTIFY_INIT: adapt(unix.SYS_INOTIFY_INIT1, func(Args) Args { return Args{} }),

	unix.SYS_DUP2:    onDescriptor(dup2),
	unix.SYS_POLL:    legacyPoll,
	unix.SYS_SELECT:  legacySelect,
	unix.SYS_TIME:    legacyTime,
	unix.SYS_GETPGRP: getpid,
}

var noFollow = Arg{Word: unix.AT_SYMLINK_NOFOLLOW}

// adapt returns a call that converts its arguments to those of a modern one.
func adapt(modern uintptr, convert func(Args) Args) call {
	return func(p *Process, a Args) (int, syscall.Errno) { return commonCalls[modern](p, convert(a)) }
}

func fromUtimbuf(a Arg) Arg {
	if t := at[unix.Utimbuf](a); t != nil {
		return Arg{Pointer: unsafe.Pointer(&[2]unix.Timespec{{Sec: t.Actime}, {Sec: t.Modtime}})}
	}
	return a
}

func fromTimevals(a Arg) Arg {
	if t := at[[2]unix.Timeval](a); t != nil {
		return Arg{Pointer: unsafe.Pointer(&[2]unix.Timespec{syscall.NsecToTimespec(t[0].Nano()), syscall.NsecToTimespec(t[1].Nano())})}
	}
	return a
}

func legacyPoll(p *Process, a Args) (int, syscall.Errno) {
	return p.poll(array[unix.PollFd](a[0], a[1]), milliseconds(a[2]), noMask)
}

func legacySelect(p *Process, a Args) (int, syscall.Errno) {
	a[5] = noMask
	timeout := at[unix.Timeval](a[4])
	if timeout == nil {
		return pselect(p, a)
	}
	remaining := syscall.NsecToTimespec(timeout.Nano())
	a[4] = Arg{Pointer: unsafe.Pointer(&remaining)}
	count, errno := pselect(p, a)
	*timeout = syscall.NsecToTimeval(remaining.Nano())
	return count, errno
}

func legacyTime(p *Process, a Args) (int, syscall.Errno) {
	seconds := int(p.Host.realtime() / time.Second)
	if result := at[int](a[0]); result != nil {
		*result = seconds
	}
	return seconds, 0
}
