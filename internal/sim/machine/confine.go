//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"syscall"
	"unsafe"

	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// escapes are the calls by which assembly code, which the simulated kernel never sees, could reach a real socket, process or file.
var escapes = []uint32{
	unix.SYS_SOCKET, unix.SYS_IO_URING_SETUP, unix.SYS_EXECVE, unix.SYS_EXECVEAT, unix.SYS_OPENAT2, unix.SYS_TRUNCATE, unix.SYS_FCHMODAT,
	unix.SYS_MKDIRAT, unix.SYS_MKNODAT, unix.SYS_UNLINKAT, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2, unix.SYS_LINKAT, unix.SYS_SYMLINKAT,
}

// confine has Linux answer those calls, and an openat for writing, with SIGSYS, which ends the trial with the caller's stack. It
// guards against accidents, and does nothing where seccomp is not allowed.
func confine() {
	const number, flags = 0, 32 // offsets in struct seccomp_data
	load := func(offset uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
	}
	skipUnless := func(test uint16, value uint32, instructions uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | test, K: value, Jf: instructions}
	}
	trap := unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_TRAP}

	filter := []unix.SockFilter{load(number)}
	for _, call := range slices.Concat(escapes, legacyEscapes) {
		filter = append(filter, skipUnless(unix.BPF_JEQ, call, 1), trap)
	}
	filter = append(filter,
		skipUnless(unix.BPF_JEQ, unix.SYS_OPENAT, 3), load(flags), skipUnless(unix.BPF_JSET, unix.O_ACCMODE|unix.O_CREAT|unix.O_TRUNC, 1), trap,
		unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	// Raw calls, so that the goroutine is unlikely to change its thread between them.
	syscall.RawSyscall(unix.SYS_PRCTL, unix.PR_SET_NO_NEW_PRIVS, 1, 0)
	syscall.RawSyscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC|unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW, uintptr(unsafe.Pointer(&program)))
}
