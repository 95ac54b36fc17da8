//go:build linux && (amd64 || arm64)

package kernel

import (
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// A timer is what timerfd_create(2) creates. The methods update and cancel do nothing for a nil timer.
type timer struct {
	host        *Host
	counter     *counter
	isRealtime  bool
	followsWall bool          // next is a time of the wall clock, and not of the monotonic one
	next        time.Duration // 0: disarmed
	interval    time.Duration
	event       *sched.Event
}

func timerfdCreate(p *Process, a Args) (int, syscall.Errno) {
	clock := a[0].int()
	switch {
	case a[1].int()&^counterFlags != 0:
		return 0, unix.EINVAL
	case clock != unix.CLOCK_REALTIME && clock != unix.CLOCK_MONOTONIC && clock != unix.CLOCK_BOOTTIME:
		return 0, Unsupported
	}
	c := new(counter)
	c.timer = &timer{host: p.Host, counter: c, isRealtime: clock == unix.CLOCK_REALTIME}
	return p.install(&description{counter: c}, a[1].int()|unix.O_RDWR), 0
}

func onTimer(f func(*timer, Args) syscall.Errno) call {
	return onDescriptor(func(t target, a Args) (int, syscall.Errno) {
		if t.counter == nil || t.counter.timer == nil {
			return 0, unix.EINVAL
		}
		return 0, f(t.counter.timer, a)
	})
}

func timerfdGettime(t *timer, a Args) syscall.Errno {
	*at[unix.ItimerSpec](a[1]) = t.setting()
	return 0
}

func timerfdSettime(t *timer, a Args) syscall.Errno {
	next := duration(&at[unix.ItimerSpec](a[2]).Value)
	interval := duration(&at[unix.ItimerSpec](a[2]).Interval)
	switch {
	case a[1].int()&^unix.TFD_TIMER_ABSTIME != 0:
		return Unsupported
	case next < 0, interval < 0:
		return unix.EINVAL
	}
	if old := at[unix.ItimerSpec](a[3]); old != nil {
		*old = t.setting()
	}
	isAbsolute := a[1].int() == unix.TFD_TIMER_ABSTIME
	t.followsWall = isAbsolute && t.isRealtime
	if next != 0 && !isAbsolute {
		next += t.now()
	}
	t.next = next
	t.interval = interval
	t.counter.value = 0
	t.update()
	return 0
}

func (t *timer) now() time.Duration {
	if t.followsWall {
		return t.host.realtime()
	}
	return t.host.monotonic()
}

func (t *timer) setting() unix.ItimerSpec {
	t.update()
	return unix.ItimerSpec{Interval: timespec(t.interval), Value: timespec(max(t.next-t.now(), 0))}
}

// update counts the expirations so far. It waits for the next only if all have been read, so a forgotten timer costs nothing.
func (t *timer) update() {
	t.cancel()
	if t == nil || t.next == 0 {
		return
	}
	if late := t.now() - t.next; late >= 0 {
		t.expire(late)
	} else if t.counter.value == 0 {
		t.event = t.host.kernel.Queue.At(t.host.clock.virtual(t.host.monotonic()-late), t.update)
	}
}

func (t *timer) expire(late time.Duration) {
	if t.interval == 0 {
		t.counter.value++
		t.next = 0
	} else {
		periods := 1 + late/t.interval
		t.counter.value += uint64(periods)
		t.next += periods * t.interval
	}
	t.counter.readable.Broadcast()
}

func (t *timer) cancel() {
	if t != nil {
		t.host.kernel.Queue.Cancel(t.event)
	}
}
