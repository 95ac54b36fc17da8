//go:build linux && (amd64 || arm64)

package kernel

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/fault/clock/vdso"
)

// This file has the calls about the process and its machine.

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
	const memory = 8 << 30
	*at[unix.Sysinfo_t](a[0]) = unix.Sysinfo_t{Uptime: int64((uptime + p.kernel.Queue.Now()) / time.Second), Totalram: memory, Freeram: memory, Unit: 1}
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
	*at[unix.Rusage](a[1]) = unix.Rusage{}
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

func clockGettime(p *Process, a Args) (int, syscall.Errno) {
	clock := p.Host.clock
	if a[2].Word == vdso.MachineMark { // dist's own deadlines
		clock = p.kernel.trueClock()
	}
	now := clock.monotonic(p.kernel.Queue.Now())
	switch a[0].int() {
	case unix.CLOCK_REALTIME, unix.CLOCK_REALTIME_COARSE, unix.CLOCK_TAI:
		now += clock.Wall
	case unix.CLOCK_PROCESS_CPUTIME_ID, unix.CLOCK_THREAD_CPUTIME_ID:
		now = 0
	}
	*at[unix.Timespec](a[1]) = unix.NsecToTimespec(int64(now))
	return 0, 0
}

func gettimeofday(p *Process, a Args) (int, syscall.Errno) {
	clock := p.Host.clock
	*at[unix.Timeval](a[0]) = unix.NsecToTimeval(int64(clock.monotonic(p.kernel.Queue.Now()) + clock.Wall))
	return 0, 0
}

func nanosleep(p *Process, a Args) (int, syscall.Errno) {
	duration := *at[unix.Timespec](a[0])
	if p.kernel.isInterrupted() {
		if remaining := at[unix.Timespec](a[1]); remaining != nil {
			*remaining = duration
		}
		return 0, unix.EINTR
	}
	p.kernel.Queue.Sleep(time.Duration(duration.Nano()))
	return 0, 0
}
