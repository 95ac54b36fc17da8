//go:build linux && (amd64 || arm64)

package kernel

import (
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// Unsupported is the error of a call that the kernel lacks. It must end the simulation, and never reach the program.
const Unsupported syscall.Errno = 4095

// Call executes a system call of the process. It may block.
func (p *Process) Call(trap uintptr, a Args) (int, syscall.Errno) {
	if !hasCall(trap) {
		return 0, Unsupported
	}
	return calls[trap](p, a)
}

func hasCall(trap uintptr) bool { return trap < uintptr(len(calls)) && calls[trap] != nil }

type call func(*Process, Args) (int, syscall.Errno)

// The calls by which the edited standard library replaces the runtime's poller, and netlink.
const (
	trapPollOpen = 500 + iota
	trapPollUnblock
	trapPollReset
	trapPollWait
	trapPollSetDeadline
	trapPrivateAddress
)

// A table has calls by their numbers.
type table [trapPrivateAddress + 1]call

var calls = merge(&commonCalls, &socketCalls, &legacyCalls)

func merge(parts ...*table) (all table) {
	for _, part := range parts {
		for trap, c := range part {
			if c != nil {
				all[trap] = c
			}
		}
	}
	return all
}

var commonCalls = table{
	// Descriptors.
	unix.SYS_READ:       onDescriptor(read),
	unix.SYS_WRITE:      onDescriptor(write),
	unix.SYS_READV:      onDescriptor(readv),
	unix.SYS_WRITEV:     onDescriptor(writev),
	unix.SYS_PREAD64:    positioned(read),
	unix.SYS_PWRITE64:   positioned(write),
	unix.SYS_PREADV:     positioned(readv),
	unix.SYS_PWRITEV:    positioned(writev),
	unix.SYS_CLOSE:      onDescriptor(closeDescriptor),
	unix.SYS_DUP:        onDescriptor(dup),
	unix.SYS_DUP3:       onDescriptor(dup3),
	unix.SYS_FCNTL:      onDescriptor(fcntl),
	unix.SYS_IOCTL:      onDescriptor(ioctl),
	unix.SYS_FSTAT:      byDescriptor(stat),
	unix.SYS_PIPE2:      pipe2,
	trapPollOpen:        onDescriptor(pollOpen),
	trapPollUnblock:     onDescriptor(pollUnblock),
	trapPollReset:       onDescriptor(pollReset),
	trapPollWait:        onDescriptor(pollWait),
	trapPollSetDeadline: onDescriptor(pollSetDeadline),
	trapPrivateAddress:  privateAddress,

	// Events.
	unix.SYS_PPOLL:           ppoll,
	unix.SYS_PSELECT6:        pselect,
	unix.SYS_EPOLL_CREATE1:   epollCreate,
	unix.SYS_EPOLL_CTL:       onDescriptor(epollCtl),
	unix.SYS_EPOLL_PWAIT:     onDescriptor(epollPwait),
	unix.SYS_EPOLL_PWAIT2:    onDescriptor(epollPwait2),
	unix.SYS_EVENTFD2:        eventfd,
	unix.SYS_TIMERFD_CREATE:  timerfdCreate,
	unix.SYS_TIMERFD_SETTIME: onTimer(timerfdSettime),
	unix.SYS_TIMERFD_GETTIME: onTimer(timerfdGettime),

	// Open files.
	unix.SYS_LSEEK:      onFile(lseek, unix.ESPIPE),
	unix.SYS_FSYNC:      alters(onFile(fsync, unix.EINVAL)),
	unix.SYS_FDATASYNC:  alters(onFile(fdatasync, unix.EINVAL)),
	unix.SYS_FTRUNCATE:  alters(onFile(ftruncate, unix.EINVAL)),
	unix.SYS_FALLOCATE:  alters(onFile(fallocate, unix.ENODEV)),
	unix.SYS_GETDENTS64: onFile(getdents, unix.ENOTDIR),
	unix.SYS_FLOCK:      alters(onFile(flock, unix.EINVAL)),
	unix.SYS_SYNC:       alters(syncDisk),
	unix.SYS_SYNCFS:     alters(syncDisk),

	// Mappings.
	unix.SYS_MMAP:     mmap,
	unix.SYS_MUNMAP:   onPages(munmap),
	unix.SYS_MREMAP:   onPages(mremap),
	unix.SYS_MPROTECT: onPages(mprotect),
	unix.SYS_MSYNC:    alters(onPages(msync)),
	unix.SYS_MADVISE:  onPages(madvise),
	unix.SYS_MINCORE:  onPages(mincore),

	// Names.
	unix.SYS_OPENAT:     openat,
	unix.SYS_MKDIRAT:    alters(mkdirat),
	unix.SYS_MKNODAT:    alters(mknodat),
	unix.SYS_SYMLINKAT:  alters(symlinkat),
	unix.SYS_LINKAT:     alters(linkat),
	unix.SYS_UNLINKAT:   alters(unlinkat),
	unix.SYS_RENAMEAT:   alters(renameat),
	unix.SYS_RENAMEAT2:  alters(renameat2),
	unix.SYS_READLINKAT: readlinkat,
	unix.SYS_GETCWD:     getcwd,

	// Inodes.
	unix.SYS_NEWFSTATAT: byName(stat, 3),
	unix.SYS_FACCESSAT:  byName(access, noFlags),
	unix.SYS_FACCESSAT2: byName(access, 3),
	unix.SYS_FCHMODAT:   alters(byName(chmod, noFlags)),
	unix.SYS_FCHMODAT2:  alters(byName(chmod, 3)),
	unix.SYS_FCHOWNAT:   keepsOwner(byName(chown, 4), 2),
	unix.SYS_UTIMENSAT:  alters(byName(utimens, 3)),
	unix.SYS_TRUNCATE:   alters(byPath(truncate)),
	unix.SYS_STATFS:     byPath(statfs),
	unix.SYS_CHDIR:      byPath(chdir),
	unix.SYS_FCHMOD:     alters(byDescriptor(chmod)),
	unix.SYS_FCHOWN:     keepsOwner(byDescriptor(chown), 1),
	unix.SYS_FSTATFS:    byDescriptor(statfs),
	unix.SYS_FCHDIR:     byDescriptor(chdir),

	unix.SYS_INOTIFY_INIT1:     inotifyInit,
	unix.SYS_INOTIFY_ADD_WATCH: onDescriptor(inotifyAddWatch),
	unix.SYS_INOTIFY_RM_WATCH:  onDescriptor(inotifyRemoveWatch),

	// The process and its machine.
	unix.SYS_GETPID:       getpid,
	unix.SYS_GETTID:       getpid,
	unix.SYS_GETPGID:      getpid,
	unix.SYS_GETSID:       getpid,
	unix.SYS_GETPPID:      getppid,
	unix.SYS_GETUID:       getuid,
	unix.SYS_GETEUID:      getuid,
	unix.SYS_GETGID:       getgid,
	unix.SYS_GETEGID:      getgid,
	unix.SYS_GETGROUPS:    returns(0),
	unix.SYS_UMASK:        umask,
	unix.SYS_RT_SIGACTION: sigaction,
	unix.SYS_KILL:         kill,
	unix.SYS_EXIT_GROUP:   exitGroup,
	unix.SYS_UNAME:        uname,
	unix.SYS_SYSINFO:      sysinfo,
	unix.SYS_PRLIMIT64:    prlimit,
	unix.SYS_GETRLIMIT:    getrlimit,
	unix.SYS_SETRLIMIT:    lacks("resource limits", 0),
	unix.SYS_GETRUSAGE:    getrusage,
	unix.SYS_GETRANDOM:    getrandom,
	unix.SYS_PRCTL:        prctl,

	// Scheduling.
	unix.SYS_SCHED_GETAFFINITY: schedGetaffinity,
	unix.SYS_SCHED_SETAFFINITY: lacks("CPU affinity", 0),
	unix.SYS_SCHED_YIELD:       schedYield,
	unix.SYS_GETCPU:            getcpu,
	unix.SYS_GETPRIORITY:       returns(20), // the nice value 0

	// Time.
	unix.SYS_TIMES:           times,
	unix.SYS_CLOCK_GETRES:    clockGetres,
	unix.SYS_CLOCK_GETTIME:   clockGettime,
	unix.SYS_GETTIMEOFDAY:    gettimeofday,
	unix.SYS_NANOSLEEP:       nanosleep,
	unix.SYS_CLOCK_NANOSLEEP: clockNanosleep,

	// Hints, which change nothing that a program can see.
	unix.SYS_FADVISE64:       returns(0),
	unix.SYS_READAHEAD:       returns(0),
	unix.SYS_SYNC_FILE_RANGE: returns(0),
	unix.SYS_MLOCK:           returns(0),
	unix.SYS_MUNLOCK:         returns(0),
	unix.SYS_MLOCKALL:        returns(0),
	unix.SYS_MUNLOCKALL:      returns(0),
	unix.SYS_SETPRIORITY:     returns(0),

	// Libraries probe these, and do without them on an older Linux or another file system.
	unix.SYS_STATX:           lacks("the system call statx", unix.ENOSYS),
	unix.SYS_OPENAT2:         lacks("the system call openat2", unix.ENOSYS),
	unix.SYS_PIDFD_OPEN:      fails(unix.ENOSYS),
	unix.SYS_IO_URING_SETUP:  lacks("the system call io_uring_setup", unix.ENOSYS),
	unix.SYS_MEMFD_CREATE:    lacks("the system call memfd_create", unix.ENOSYS),
	unix.SYS_COPY_FILE_RANGE: fails(unix.EXDEV),
	unix.SYS_SENDFILE:        lacks("the system call sendfile", unix.EINVAL),
	unix.SYS_SPLICE:          lacks("the system call splice", unix.EINVAL),
	unix.SYS_GETXATTR:        noAttributes,
	unix.SYS_FGETXATTR:       noAttributes,
	unix.SYS_LGETXATTR:       noAttributes,
	unix.SYS_SETXATTR:        noAttributes,
	unix.SYS_FSETXATTR:       noAttributes,
	unix.SYS_LSETXATTR:       noAttributes,
	unix.SYS_LISTXATTR:       noAttributes,
	unix.SYS_FLISTXATTR:      noAttributes,
	unix.SYS_LLISTXATTR:      noAttributes,
	unix.SYS_REMOVEXATTR:     noAttributes,
	unix.SYS_FREMOVEXATTR:    noAttributes,
	unix.SYS_LREMOVEXATTR:    noAttributes,
}

var noAttributes = lacks("extended attributes", unix.ENOTSUP)

func returns(result int) call {
	return func(*Process, Args) (int, syscall.Errno) { return result, 0 }
}

func fails(errno syscall.Errno) call {
	return func(*Process, Args) (int, syscall.Errno) { return 0, errno }
}
