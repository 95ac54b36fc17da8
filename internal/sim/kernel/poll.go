//go:build linux && (amd64 || arm64)

package kernel

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sim/kernel/sched"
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
	if t.socket == nil {
		return 0, unix.EPERM // as epoll says of a file
	}
	return 0, 0
}

func (d *descriptor) wake() {
	if d != nil && d.socket != nil {
		d.socket.Readable.Broadcast()
		d.socket.Writable.Broadcast()
	}
}

// wakePollers lets the process's waits convert their deadlines again.
func (p *Process) wakePollers() {
	for _, d := range p.descriptors {
		d.wake()
	}
}

func pollUnblock(t target, _ Args) (int, syscall.Errno) {
	t.poller.closing = true
	t.wake()
	return 0, 0
}

func pollSetDeadline(t target, a Args) (int, syscall.Errno) {
	mode, deadline := a[1].int(), time.Duration(a[2].int64())
	if t.socket == nil { // dup2 has replaced it
		return 0, 0
	}
	if deadline > 0 {
		// The program's clock is up to a microsecond ahead of the kernel's, and must have passed the deadline too.
		deadline = t.process.Host.clock.monotonic(t.process.kernel.Queue.Now()) + min(deadline, sched.Never).Round(time.Microsecond) + time.Microsecond
	}
	if mode != 'w' {
		t.poller.read = deadline
		t.socket.Readable.Broadcast()
	}
	if mode != 'r' {
		t.poller.write = deadline
		t.socket.Writable.Broadcast()
	}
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

func pollReset(t target, a Args) (int, syscall.Errno) {
	switch {
	case t.poller.closing:
		return pollClosing, 0
	case t.deadline(a[1].int()) <= t.process.kernel.Queue.Now():
		return pollTimeout, 0
	}
	return pollReady, 0
}

func pollWait(t target, a Args) (int, syscall.Errno) {
	if t.socket == nil { // dup2 has replaced it
		return pollReady, 0
	}
	for mode := a[1].int(); ; {
		signal, event := &t.socket.Readable, int16(unix.POLLIN)
		if mode == 'w' {
			signal, event = &t.socket.Writable, unix.POLLOUT
		}
		if result, _ := pollReset(t, a); result != pollReady || t.ready(event) != 0 {
			return result, 0
		}
		t.process.kernel.Queue.Await(signal, t.deadline(mode))
	}
}

// ready returns those of some events of poll(2) that have occurred. Errors and hangups are always included.
func (d *descriptor) ready(events int16) int16 {
	switch {
	case d == nil:
		return unix.POLLNVAL
	case d.socket == nil:
		return events & (unix.POLLIN | unix.POLLOUT)
	}
	ready := d.socket.Events()
	switch {
	case !d.isPipe:
	case d.flags&unix.O_ACCMODE == unix.O_RDONLY:
		ready &= unix.POLLHUP
		if d.socket.Unread() > 0 {
			ready |= unix.POLLIN
		}
	case ready&unix.POLLHUP != 0: // the reader is gone
		ready = unix.POLLOUT | unix.POLLERR
	}
	return ready & (events | unix.POLLERR | unix.POLLHUP)
}

// ppoll looks once a millisecond. Go programs rarely wait in it.
func ppoll(p *Process, a Args) (count int, errno syscall.Errno) {
	q := p.kernel.Queue
	fds := array[unix.PollFd](a[0], a[1])
	deadline := sched.Never
	if timeout := at[unix.Timespec](a[2]); timeout != nil {
		deadline = q.Now() + time.Duration(timeout.Nano())
	}
	for began := q.Now(); ; q.Sleep(time.Millisecond) {
		for i := range fds {
			fds[i].Revents = 0
			if fds[i].Fd >= 0 {
				fds[i].Revents = p.descriptor(int(fds[i].Fd)).ready(fds[i].Events)
			}
			if fds[i].Revents != 0 {
				count++
			}
		}
		if count > 0 || q.Now() >= deadline {
			return count, 0
		}
		if q.Now() == began && p.kernel.isInterrupted() {
			return 0, unix.EINTR
		}
	}
}
