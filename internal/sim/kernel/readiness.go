//go:build linux && (amd64 || arm64)

package kernel

import (
	"slices"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the calls that wait for several descriptors, and what they share with epoll and with Go's poller.

// signals returns what announces the events of a description that is not a file.
func (d *description) signals() (readable, writable *sched.Signal) {
	switch {
	case d.socket != nil:
		return &d.socket.Readable, &d.socket.Writable
	case d.pipe != nil:
		return d.pipe.signals()
	case d.counter != nil:
		return &d.counter.readable, &d.counter.writable
	}
	return &d.epoll.readable, &d.epoll.writable
}

// The events of poll(2) that have another name for ordinary data.
const (
	readEvents  = unix.POLLIN | unix.EPOLLRDNORM
	writeEvents = unix.POLLOUT | unix.EPOLLWRNORM
)

// ready returns those of some events of poll(2) that have occurred. Errors and hangups are always included.
func (d *description) ready(events int16) int16 {
	ready := int16(unix.POLLIN | unix.POLLOUT)
	switch {
	case d.counter != nil:
		return events & d.counter.events()
	case d.epoll != nil:
		ready = d.epoll.events()
	case d.inotify != nil:
		ready = d.socket.Events() & unix.POLLIN
	case d.socket != nil:
		ready = d.socket.Events()
	case d.pipe != nil:
		ready = d.pipe.events()
	}
	if ready&unix.POLLIN != 0 {
		ready |= readEvents
	}
	if ready&unix.POLLOUT != 0 {
		ready |= writeEvents
	}
	return ready & (events | unix.POLLERR | unix.POLLHUP)
}

// report is ready for a result that the program gets. After a hangup, it knows that no input is still on its way.
func (d *description) report(events int16) int16 {
	ready := d.ready(events)
	if ready&(unix.POLLRDHUP|unix.POLLHUP|unix.POLLERR) != 0 && d.socket != nil && d.socket.Unread() > 0 {
		d.knowsInput = true
	}
	return ready
}

// observe calls f whenever one of some events occurs, even if it has occurred before. Files have no such moments.
func (d *description) observe(events int16, f func()) (stop func()) {
	if d.file != nil {
		return func() {}
	}
	on := func(events int16) func() {
		return func() {
			if d.ready(events) != 0 {
				f()
			}
		}
	}
	readable, writable := d.signals()
	stopReads := readable.Observe(on(events &^ writeEvents))
	stopWrites := writable.Observe(on(events & writeEvents))
	return func() {
		stopReads()
		stopWrites()
	}
}

// spins counts the calls by which a process has polled at one instant.
type spins struct {
	at    time.Duration
	count int
}

// spin lets time pass for a loop that never blocks, because it polls, or reads back what it has just written. The runtime does
// the same, but only for system calls that fail.
func (p *Process) spin() {
	const maxSpins = 500
	q := p.kernel.Queue
	if p.spins.at != q.Now() {
		p.spins = spins{at: q.Now()}
	}
	if p.spins.count++; p.spins.count >= maxSpins {
		q.Sleep(time.Millisecond)
	}
}

// noMask is the signal mask of a wait that has none.
var noMask Arg

// awaitEvents calls collect after each signal, until that finds events or a timeout has passed on the host's clock. A wait with a
// signal mask is never interrupted, because the mask may block every signal.
func (p *Process) awaitEvents(s *sched.Signal, timeout time.Duration, mask Arg, collect func() int) (int, syscall.Errno) {
	if timeout < 0 {
		return 0, unix.EINVAL
	}
	deadline := p.Host.monotonic() + timeout
	p.spin()
	for first := true; ; first = false {
		switch count := collect(); {
		case count > 0, p.Host.monotonic() >= deadline:
			return count, 0
		case first && mask.isNil() && p.kernel.isInterrupted():
			return 0, unix.EINTR
		case timeout == sched.Never:
			p.kernel.Queue.Await(s, sched.Never)
		default:
			p.kernel.Queue.Await(s, p.Host.clock.virtual(deadline))
		}
	}
}

// duration converts a timeout. nil stands for none, and the result is negative for an invalid one.
func duration(t *unix.Timespec) time.Duration {
	switch {
	case t == nil, t.Sec >= int64(sched.Never/time.Second):
		return sched.Never
	case t.Sec < 0, t.Nsec < 0, t.Nsec >= int64(time.Second):
		return -1
	}
	return time.Duration(t.Nano())
}

// milliseconds converts a timeout. A negative one stands for none.
func milliseconds(a Arg) time.Duration {
	if a.int() < 0 {
		return sched.Never
	}
	return time.Duration(a.int()) * time.Millisecond
}

func ppoll(p *Process, a Args) (int, syscall.Errno) {
	return p.poll(array[unix.PollFd](a[0], a[1]), duration(at[unix.Timespec](a[2])), a[3])
}

func (p *Process) poll(fds []unix.PollFd, timeout time.Duration, mask Arg) (int, syscall.Errno) {
	for _, fd := range fds {
		if d := p.descriptor(int(fd.Fd)); d != nil && timeout > 0 {
			defer d.observe(fd.Events, p.polled.Wake)()
		}
	}
	return p.awaitEvents(&p.polled, timeout, mask, func() (count int) {
		for i := range fds {
			fd := &fds[i]
			fd.Revents = 0
			if d := p.descriptor(int(fd.Fd)); d != nil {
				fd.Revents = d.report(fd.Events)
			} else if fd.Fd >= 0 {
				fd.Revents = unix.POLLNVAL
			}
			if fd.Revents != 0 {
				count++
			}
		}
		return count
	})
}

// selectEvents are the events that the three sets of select(2) stand for.
var selectEvents = [3]int16{unix.POLLIN | unix.POLLHUP | unix.POLLERR, unix.POLLOUT | unix.POLLERR, unix.POLLPRI}

func pselect(p *Process, a Args) (int, syscall.Errno) {
	const setSize = 1024
	if a[0].int() > setSize {
		return 0, Unsupported
	}
	type member struct {
		*description
		fd, set int
	}
	var members []member
	for set, events := range selectEvents {
		for fd := range a[0].int() {
			if a[1+set].isNil() || !at[unix.FdSet](a[1+set]).IsSet(fd) {
				continue
			}
			d := p.descriptor(fd)
			if d == nil {
				return 0, unix.EBADF
			}
			members = append(members, member{d.description, fd, set})
			defer d.observe(events, p.polled.Wake)()
		}
	}
	isIdle := func(m member) bool { return m.ready(selectEvents[m.set])&selectEvents[m.set] == 0 }
	began := p.Host.monotonic()
	timeout := at[unix.Timespec](a[4])
	count, errno := p.awaitEvents(&p.polled, duration(timeout), a[5], func() int { return len(slices.DeleteFunc(slices.Clone(members), isIdle)) })
	if errno != 0 {
		return 0, errno
	}
	for _, m := range members {
		if isIdle(m) {
			at[unix.FdSet](a[1+m.set]).Clear(m.fd)
		}
	}
	if timeout != nil {
		*timeout = timespec(max(began+duration(timeout)-p.Host.monotonic(), 0))
	}
	return count, 0
}
