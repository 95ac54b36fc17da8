// Package nettrace reports where a process and its descendants connect and send datagrams to.
//
// The kernel's socket tables cannot tell that: a closed connection has no owner there, and a
// datagram leaves no entry. So the process starts under a seccomp filter that pauses connect,
// sendmsg, sendmmsg and sendto with an address until this process has seen the destination
// (seccomp_unotify(2)). The call then proceeds, or is refused. This needs Linux 5.5 and no
// privileges, but unless the caller is root, setuid programs do not gain any under the filter.
// Requests made through io_uring, and programs for another architecture, are not seen.
//
// A process can have only one such listener, so this package also reports sync(2) and syncfs(2),
// which never reach a disk that FUSE serves.
package nettrace

import "syscall"

// A Tracer holds the handlers for the system calls of traced processes.
type Tracer struct {
	// Observe gets network calls one at a time, each before it takes effect.
	Observe func(Call)
	// Refuses, unless it is nil, is asked first. A call that it refuses fails with ECONNREFUSED, and is not observed.
	Refuses func(Call) bool
	// Sync, unless it is nil, gets each syncfs with its descriptor, and each sync with -1. It may block.
	// syncfs then fails with the result or proceeds. sync just returns: it would flush the whole machine.
	Sync func(thread, fd int) syscall.Errno
	// Tracing ends when the last process has exited, or when Done is closed. In a process that is still
	// alive then, the traced calls fail with ENOSYS.
	Done <-chan struct{}
	// Failed is called if Launch cannot trace, although tracing is available.
	Failed func(error)
}

// Launch calls start and, if it can, traces the processes that start forks on its own goroutine.
func (t Tracer) Launch(start func()) {
	if Available() != nil {
		start()
	} else if err := t.start(start); err != nil {
		t.Failed(err)
		start()
	}
}

// Enabled reports whether nodes are traced here, given the value of trace in [network].
func Enabled(setting string) bool { return setting != "off" && Available() == nil }

// Launch calls start, which starts the executable at path, under t unless t is nil. An executable that would lose its privileges
// is not traced. path may be empty.
func Launch[T any](t *Tracer, path string, start func() (T, error)) (process T, err error) {
	if t == nil || gainsPrivileges(path) {
		return start()
	}
	t.Launch(func() { process, err = start() })
	return process, err
}
