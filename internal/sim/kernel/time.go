//go:build linux && (amd64 || arm64)

package kernel

import (
	"syscall"
	"time"

	"github.com/distkit/dist/internal/fault/clock/mark"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the calls that read a clock, or sleep.

// tick is the unit of times(2) and of /proc.
const tick = 10 * time.Millisecond

func (h *Host) monotonic() time.Duration { return h.clock.monotonic(h.kernel.Queue.Now()) }

// realtime returns the time since 1970 on the host's wall clock.
func (h *Host) realtime() time.Duration {
	return h.clock.read(unix.CLOCK_REALTIME, h.kernel.Queue.Now())
}

func timespec(d time.Duration) unix.Timespec { return syscall.NsecToTimespec(int64(d)) }

func clockGettime(p *Process, a Args) (int, syscall.Errno) {
	clock := p.Host.clock
	if a[2].Word == mark.Machine { // dist's own deadlines
		clock = p.kernel.trueClock()
	}
	*at[unix.Timespec](a[1]) = timespec(clock.read(a[0].int(), p.kernel.Queue.Now()))
	return 0, 0
}

// read returns what one of the clocks of clock_gettime(2) shows at a virtual time.
func (c Clock) read(id int, now time.Duration) time.Duration {
	switch id {
	case unix.CLOCK_REALTIME, unix.CLOCK_REALTIME_COARSE, unix.CLOCK_TAI:
		return c.monotonic(now) + c.Wall
	case unix.CLOCK_PROCESS_CPUTIME_ID, unix.CLOCK_THREAD_CPUTIME_ID:
		return 0
	}
	return c.monotonic(now)
}

func clockGetres(_ *Process, a Args) (int, syscall.Errno) {
	if resolution := at[unix.Timespec](a[1]); resolution != nil {
		*resolution = timespec(time.Nanosecond)
	}
	return 0, 0
}

func gettimeofday(p *Process, a Args) (int, syscall.Errno) {
	*at[unix.Timeval](a[0]) = syscall.NsecToTimeval(int64(p.Host.realtime()))
	return 0, 0
}

func times(p *Process, a Args) (int, syscall.Errno) {
	if used := at[unix.Tms](a[0]); used != nil {
		*used = unix.Tms{}
	}
	return int(p.Host.monotonic() / tick), 0
}

func nanosleep(p *Process, a Args) (int, syscall.Errno) {
	request := at[unix.Timespec](a[0])
	_, errno := p.poll(nil, duration(request), noMask)
	if remaining := at[unix.Timespec](a[1]); remaining != nil && errno == unix.EINTR {
		*remaining = *request
	}
	return 0, errno
}

func clockNanosleep(p *Process, a Args) (int, syscall.Errno) {
	if a[1].int()&unix.TIMER_ABSTIME == 0 {
		return nanosleep(p, Args{a[2], a[3]})
	}
	end := duration(at[unix.Timespec](a[2]))
	for { // the wall clock may be set back meanwhile
		left := end - p.Host.clock.read(a[0].int(), p.kernel.Queue.Now())
		if _, errno := p.poll(nil, max(left, 0), noMask); errno != 0 || left <= 0 {
			return 0, errno
		}
	}
}
