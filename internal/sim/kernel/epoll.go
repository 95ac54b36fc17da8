//go:build linux && (amd64 || arm64)

package kernel

import (
	"slices"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// An epoll is an instance of epoll(7). Its events have the values of those of poll(2).
type epoll struct {
	interests          map[interestKey]*interest
	queue              []*interest  // those that may be ready, in the order of their events
	readable, writable sched.Signal // it never becomes writable
}

// An interestKey has both parts because an interest outlives its descriptor, as long as that has a duplicate.
type interestKey struct {
	fd      int
	watched *description
}

// An interest is what EPOLL_CTL_ADD adds.
type interest struct {
	interestKey
	owner    *epoll
	request  unix.EpollEvent
	isQueued bool
	disarm   func() // it may be called twice
}

func epollCreate(p *Process, a Args) (int, syscall.Errno) {
	if a[0].int()&^unix.EPOLL_CLOEXEC != 0 {
		return 0, unix.EINVAL
	}
	e := &epoll{interests: make(map[interestKey]*interest)}
	return p.install(&description{epoll: e}, a[0].int()|unix.O_RDWR), 0
}

// epollCtl ignores EPOLLEXCLUSIVE, with which "one or more" instances get an event.
func epollCtl(t target, a Args) (int, syscall.Errno) {
	op := a[1].int()
	d := t.process.descriptor(a[2].int())
	request := at[unix.EpollEvent](a[3])
	switch {
	case request == nil && op != unix.EPOLL_CTL_DEL:
		return 0, unix.EFAULT
	case d == nil:
		return 0, unix.EBADF
	case d.file != nil:
		return 0, unix.EPERM
	case t.epoll == nil, t.epoll == d.epoll, op < unix.EPOLL_CTL_ADD, op > unix.EPOLL_CTL_MOD:
		return 0, unix.EINVAL
	}
	key := interestKey{a[2].int(), d.description}
	switch in := t.epoll.interests[key]; {
	case op == unix.EPOLL_CTL_ADD:
		return 0, t.epoll.add(key, *request)
	case in == nil:
		return 0, unix.ENOENT
	case op == unix.EPOLL_CTL_MOD:
		in.disarm()
		in.arm(*request)
	default:
		in.remove()
	}
	return 0, 0
}

func (e *epoll) add(key interestKey, request unix.EpollEvent) syscall.Errno {
	switch {
	case e.interests[key] != nil:
		return unix.EEXIST
	case key.watched.epoll.watches(e):
		return unix.ELOOP
	}
	in := &interest{interestKey: key, owner: e}
	e.interests[key] = in
	in.watched.interests = append(in.watched.interests, in)
	in.arm(request)
	return 0
}

// watches reports whether e, which may be nil, watches another instance, directly or not.
func (e *epoll) watches(other *epoll) bool {
	if e == nil {
		return false
	}
	for key := range e.interests {
		if inner := key.watched.epoll; inner == other || inner.watches(other) {
			return true
		}
	}
	return false
}

func (e *epoll) close() {
	e.queue = nil
	for _, in := range e.interests {
		in.remove()
	}
}

func (in *interest) arm(request unix.EpollEvent) {
	in.request = request
	in.disarm = in.watched.observe(int16(request.Events), in.notify)
	if in.events() != 0 {
		in.notify()
	}
}

func (in *interest) events() int16 { return in.watched.ready(int16(in.request.Events)) }

func (in *interest) notify() {
	in.enqueue()
	in.owner.readable.Broadcast()
}

func (in *interest) enqueue() {
	if !in.isQueued {
		in.isQueued = true
		in.owner.queue = append(in.owner.queue, in)
	}
}

func (in *interest) remove() {
	in.disarm()
	isThis := func(other *interest) bool { return other == in }
	in.watched.interests = slices.DeleteFunc(in.watched.interests, isThis)
	in.owner.queue = slices.DeleteFunc(in.owner.queue, isThis)
	delete(in.owner.interests, in.interestKey)
}

// events returns the events of the instance's own descriptor.
func (e *epoll) events() int16 {
	if slices.ContainsFunc(e.queue, func(in *interest) bool { return in.events() != 0 }) {
		return unix.POLLIN
	}
	return 0
}

// collect takes events from the queue. A level-triggered interest goes to its end again, so that none starves.
func (e *epoll) collect(results []unix.EpollEvent) (count int) {
	for left := len(e.queue); left > 0 && count < len(results); left-- {
		in := e.queue[0]
		e.queue = e.queue[1:]
		in.isQueued = false
		events := in.watched.report(int16(in.request.Events))
		if events == 0 {
			continue
		}
		results[count] = in.request
		results[count].Events = uint32(events)
		count++
		if in.request.Events&unix.EPOLLONESHOT != 0 {
			in.disarm()
		} else if in.request.Events&unix.EPOLLET == 0 {
			in.enqueue()
		}
	}
	return count
}

func epollPwait(t target, a Args) (int, syscall.Errno) { return epollWait(t, a, milliseconds(a[3])) }

func epollPwait2(t target, a Args) (int, syscall.Errno) {
	return epollWait(t, a, duration(at[unix.Timespec](a[3])))
}

func epollWait(t target, a Args, timeout time.Duration) (int, syscall.Errno) {
	if t.epoll == nil || a[2].int() <= 0 {
		return 0, unix.EINVAL
	}
	t.users++ // the wait goes on if another goroutine closes the descriptor
	defer t.release()
	return t.process.awaitEvents(&t.epoll.readable, timeout, a[4], func() int { return t.epoll.collect(array[unix.EpollEvent](a[1], a[2])) })
}
