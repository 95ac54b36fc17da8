//go:build linux && (amd64 || arm64)

package kernel

import (
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the calls about the process and its machine.

// What each host has, and each process uses. Sizes are in bytes.
const (
	cpus           = 4       // as the edited runtime says
	release        = "4.9.0" // of Linux; older than the calls that fail with ENOSYS
	totalMemory    = 8 << 30
	freeMemory     = 7 << 30
	residentMemory = 16 << 20
)

func getpid(p *Process, _ Args) (int, syscall.Errno) { return p.PID(), 0 }
func getuid(p *Process, _ Args) (int, syscall.Errno) { return p.kernel.uid, 0 }
func getgid(p *Process, _ Args) (int, syscall.Errno) { return p.kernel.gid, 0 }

func umask(p *Process, a Args) (int, syscall.Errno) {
	old := p.umask
	p.umask = uint32(a[0].Word) & 0o777
	return int(old), 0
}

// kill treats each process as the only member of its group.
func kill(p *Process, a Args) (int, syscall.Errno) {
	const maxSignal = 64
	pid, signal := max(a[0].int(), -a[0].int()), a[1].int()
	if signal < 0 || signal > maxSignal {
		return 0, unix.EINVAL
	}
	for _, other := range p.kernel.processes {
		signalsItself := pid == 0 && other == p
		if other.PID() == pid || signalsItself {
			other.Signal(syscall.Signal(signal))
			return 0, 0
		}
	}
	return 0, unix.ESRCH
}

func exitGroup(p *Process, a Args) (int, syscall.Errno) {
	p.Exit(a[0].int())
	return 0, 0
}

func sysinfo(p *Process, a Args) (int, syscall.Errno) {
	*at[unix.Sysinfo_t](a[0]) = unix.Sysinfo_t{
		Uptime: int64(p.Host.monotonic() / time.Second), Procs: uint16(len(p.kernel.processes)),
		Totalram: totalMemory, Freeram: freeMemory, Unit: 1,
	}
	return 0, 0
}

// prlimit accepts new limits, and enforces none.
func prlimit(p *Process, a Args) (int, syscall.Errno) {
	if !a[2].isNil() {
		p.deny("resource limits")
	}
	limit := uint64(unix.RLIM_INFINITY)
	if a[1].int() == unix.RLIMIT_NOFILE {
		limit = maxDescriptors
	}
	if old := at[unix.Rlimit](a[3]); old != nil {
		*old = unix.Rlimit{Cur: limit, Max: limit}
	}
	return 0, 0
}

func getrlimit(p *Process, a Args) (int, syscall.Errno) { return prlimit(p, Args{1: a[0], 3: a[1]}) }

func getrusage(_ *Process, a Args) (int, syscall.Errno) {
	*at[unix.Rusage](a[1]) = unix.Rusage{Maxrss: residentMemory >> 10}
	return 0, 0
}

func getrandom(p *Process, a Args) (int, syscall.Errno) {
	p.readEntropy(array[byte](a[0], a[1]))
	return int(a[1].Word), 0
}

func (p *Process) readEntropy(b []byte) {
	var bits uint64
	for i := range b {
		if i%8 == 0 {
			bits = p.entropy.Uint64()
		}
		b[i], bits = byte(bits), bits>>8
	}
}

func schedGetaffinity(_ *Process, a Args) (int, syscall.Errno) {
	const maskSize = 8
	if a[1].Word == 0 || a[1].Word%maskSize != 0 {
		return 0, unix.EINVAL
	}
	*at[uint64](a[2]) = 1<<cpus - 1
	return maskSize, 0
}

func schedYield(p *Process, _ Args) (int, syscall.Errno) {
	p.spin()
	return 0, 0
}

func getcpu(_ *Process, a Args) (int, syscall.Errno) {
	for _, result := range a[:2] { // the CPU, and its NUMA node
		if !result.isNil() {
			*at[uint32](result) = 0
		}
	}
	return 0, 0
}

// prctl accepts the settings that matter only to debuggers, or for speed.
func prctl(_ *Process, a Args) (int, syscall.Errno) {
	switch a[0].int() {
	case unix.PR_SET_NAME, unix.PR_SET_VMA, unix.PR_SET_DUMPABLE, unix.PR_SET_THP_DISABLE, unix.PR_SET_TIMERSLACK:
		return 0, 0
	}
	return 0, Unsupported
}
