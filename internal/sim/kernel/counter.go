//go:build linux && (amd64 || arm64)

package kernel

import (
	"encoding/binary"
	"math"
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// A counter is an eventfd(2), or counts the expirations of a timerfd.
type counter struct {
	value              uint64
	isSemaphore        bool
	timer              *timer // nil for an eventfd
	readable, writable sched.Signal
}

const (
	counterSize  = 8 // in bytes
	maxCounter   = math.MaxUint64 - 1
	counterFlags = unix.O_NONBLOCK | unix.O_CLOEXEC
)

func eventfd(p *Process, a Args) (int, syscall.Errno) {
	flags := a[1].int()
	if flags&^(counterFlags|unix.EFD_SEMAPHORE) != 0 {
		return 0, unix.EINVAL
	}
	c := &counter{value: uint64(uint32(a[0].Word)), isSemaphore: flags&unix.EFD_SEMAPHORE != 0}
	return p.install(&description{counter: c}, flags&counterFlags|unix.O_RDWR), 0
}

func (c *counter) events() (events int16) {
	if c.value > 0 {
		events |= unix.POLLIN
	}
	if c.timer == nil && c.value < maxCounter {
		events |= unix.POLLOUT
	}
	return events
}

func (t target) readCounter(b []byte) (int, syscall.Errno) {
	c := t.counter
	if c == nil || len(b) < counterSize {
		return 0, unix.EINVAL
	}
	for c.timer.update(); c.value == 0; c.timer.update() {
		if !t.retries(unix.EAGAIN, 0, &c.readable) {
			return 0, unix.EAGAIN
		}
	}
	taken := c.value
	if c.isSemaphore {
		taken = 1
	}
	binary.LittleEndian.PutUint64(b, taken)
	c.value -= taken
	c.timer.update()
	c.writable.Broadcast()
	return counterSize, 0
}

func (t target) writeCounter(b []byte) (int, syscall.Errno) {
	c := t.counter
	if c == nil || c.timer != nil || len(b) < counterSize {
		return 0, unix.EINVAL
	}
	added := binary.LittleEndian.Uint64(b)
	if added > maxCounter {
		return 0, unix.EINVAL
	}
	for added > maxCounter-c.value {
		if !t.retries(unix.EAGAIN, 0, &c.writable) {
			return 0, unix.EAGAIN
		}
	}
	c.value += added
	c.readable.Broadcast()
	t.process.spin()
	return counterSize, 0
}
