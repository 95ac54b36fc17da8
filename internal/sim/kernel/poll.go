//go:build linux && (amd64 || arm64)

package kernel

import (
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file stands in for the network poller of Go's runtime. A mode is 'r', 'w', or their sum.

// A poller is the runtime's state of a descriptor.
type poller struct {
	closing     bool
	read, write time.Duration // the deadlines, by the host's monotonic clock; 0: none
}

// The results of package internal/poll.
const (
	pollReady = iota
	pollClosing
	pollTimeout
)

func pollOpen(t target, _ Args) (int, syscall.Errno) {
	if t.file != nil {
		return 0, unix.EPERM // as epoll says of a file
	}
	return 0, 0
}

// wake lets those who wait for a description look at their deadlines again.
func (d *description) wake(mode int) {
	if d.file != nil {
		return
	}
	readable, writable := d.signals()
	if mode != 'w' {
		readable.Wake()
	}
	if mode != 'r' {
		writable.Wake()
	}
}

// wakePollers lets the process's waits and timers convert their deadlines again.
func (p *Process) wakePollers() {
	p.polled.Wake()
	for _, d := range p.descriptors {
		if d == nil {
			continue
		}
		d.wake('r' + 'w')
		if d.counter != nil {
			d.counter.timer.update()
		}
	}
}

func pollUnblock(t target, _ Args) (int, syscall.Errno) {
	t.poller.closing = true
	t.wake('r' + 'w')
	return 0, 0
}

func pollSetDeadline(t target, a Args) (int, syscall.Errno) {
	mode, deadline := a[1].int(), time.Duration(a[2].int64())
	if deadline > 0 {
		// The program's clock is up to a microsecond ahead of the kernel's, and must have passed the deadline too.
		deadline = t.process.Host.monotonic() + min(deadline, sched.Never).Round(time.Microsecond) + time.Microsecond
	}
	if mode != 'w' {
		t.poller.read = deadline
	}
	if mode != 'r' {
		t.poller.write = deadline
	}
	t.wake(mode)
	return 0, 0
}

// deadline returns the virtual time at which a wait ends.
func (t target) deadline(mode int) time.Duration {
	deadline := t.poller.read
	if mode == 'w' {
		deadline = t.poller.write
	}
	switch {
	case deadline == 0:
		return sched.Never
	case deadline < 0:
		return 0
	}
	return t.process.Host.clock.virtual(deadline)
}

// HasTimedOut reports whether the result of a system call says that the deadline of a descriptor has expired.
func HasTimedOut(trap uintptr, result int) bool {
	return (trap == trapPollReset || trap == trapPollWait) && result == pollTimeout
}

func pollReset(t target, a Args) (int, syscall.Errno) {
	switch {
	case t.poller.closing:
		return pollClosing, 0
	case t.deadline(a[1].int()) <= t.process.kernel.Queue.Now():
		return pollTimeout, 0
	}
	return pollReady, 0
}

// mayProceed reports whether a read or a write is worth another try. The events of a socket would not do: some last while its
// calls still fail with EAGAIN, and Go's poller is edge-triggered.
func (d *description) mayProceed(mode int) bool {
	switch {
	case d.socket != nil && mode == 'w':
		return d.socket.CanWrite()
	case d.socket != nil:
		return d.socket.CanRead()
	case mode == 'w':
		return d.ready(unix.POLLOUT) != 0
	}
	return d.ready(unix.POLLIN) != 0
}

func pollWait(t target, a Args) (int, syscall.Errno) {
	if t.file != nil { // dup2 has replaced it
		return pollReady, 0
	}
	for mode := a[1].int(); ; {
		readable, writable := t.signals() // the exit of an incarnation replaces its sockets
		signal := readable
		if mode == 'w' {
			signal = writable
		}
		if result, _ := pollReset(t, a); result != pollReady || t.mayProceed(mode) {
			return result, 0
		}
		t.process.kernel.Queue.Await(signal, t.deadline(mode))
		if result, _ := pollReset(t, a); result == pollReady && t.isSocket() && t.mayProceed(mode) {
			if late := t.socket.WakeTime(); late > 0 {
				t.process.kernel.Queue.Sleep(late)
				return pollReady, 0
			}
		}
	}
}
