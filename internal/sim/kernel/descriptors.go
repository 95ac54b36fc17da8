//go:build linux && (amd64 || arm64)

package kernel

import (
	"syscall"
	"unsafe"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the calls that work on any descriptor.

// A description is an open file, a socket, one end of a pipe, a counter or an epoll. Duplicated descriptors share it.
type description struct {
	file    *memfs.File
	socket  *netstack.Socket
	pipe    *pipeEnd
	counter *counter
	epoll   *epoll
	inotify *inotify     // it is made of a socket, but is none
	inode   *memfs.Inode // see inodeOf

	flags      int
	knowsInput bool     // the program has been told what has arrived, so a read must not be short
	isChannel  bool     // see Connect
	isStandard bool     // a process has started with it
	owner      *Process // it has opened the description, or is the incarnation that has taken it over
	users      int
	interests  []*interest // of the epolls that watch it
}

func (d *description) isSocket() bool { return d.socket != nil && d.inotify == nil }

// isPath reports whether the description only names a file, and cannot be used to access it.
func (d *description) isPath() bool { return d.flags&unix.O_PATH != 0 }

type descriptor struct {
	*description
	closeOnExec bool
	poller      poller
	user        *Process // it has made the descriptor, or is the incarnation that has used it
}

// A descriptorTable has descriptors by their numbers. A test shares its table with its embedded nodes.
type descriptorTable struct{ descriptors []*descriptor }

// maxDescriptors is RLIMIT_NOFILE.
const maxDescriptors = 1 << 20

func (p *Process) descriptor(fd int) *descriptor {
	if fd < 0 || fd >= len(p.descriptors) {
		return nil
	}
	if p.incarnation != nil && fd < len(p.incarnation.standard) {
		return p.incarnation.standard[fd]
	}
	return p.descriptors[fd]
}

// Connection returns the ID of the connection of TCP that a descriptor is an end of, or 0.
func (p *Process) Connection(fd Arg) uint32 {
	if d := p.descriptor(fd.int()); d != nil && d.isSocket() && d.socket.Conn() != nil {
		return d.socket.Conn().ID
	}
	return 0
}

// install gives a new description the lowest free descriptor. flags are those of open(2).
func (p *Process) install(d *description, flags int) int {
	d.owner = p
	d.flags = flags &^ (unix.O_CLOEXEC | unix.O_CREAT | unix.O_EXCL | unix.O_TRUNC | unix.O_NOCTTY)
	return p.duplicate(d, 0, flags&unix.O_CLOEXEC != 0)
}

// duplicate gives a description the first free descriptor from fd on.
func (p *Process) duplicate(d *description, fd int, closeOnExec bool) int {
	for p.descriptor(fd) != nil {
		fd++
	}
	for fd >= len(p.descriptors) {
		p.descriptors = append(p.descriptors, nil)
	}
	d.users++
	p.descriptors[fd] = &descriptor{description: d, closeOnExec: closeOnExec, user: p}
	return fd
}

func (p *Process) close(fd int) {
	d := p.descriptor(fd)
	if d == nil || d != p.descriptors[fd] { // an incarnation keeps its standard descriptors
		return
	}
	p.descriptors[fd] = nil
	if d.file != nil && !d.isPath() {
		d.file.CloseDescriptor()
	}
	d.release()
}

// release removes one user of a description, and closes it after the last.
func (d *description) release() {
	if d.users--; d.users > 0 {
		return
	}
	for len(d.interests) > 0 {
		d.interests[0].remove()
	}
	switch {
	case d.file != nil:
		d.file.Close()
	case d.pipe != nil:
		d.pipe.close()
	case d.inotify != nil:
		d.inotify.close()
	case d.counter != nil:
		d.counter.timer.cancel()
	case d.epoll != nil:
		d.epoll.close()
	default:
		d.socket.Close()
	}
}

// A target is the descriptor that a call has as its first argument.
type target struct {
	*descriptor
	process *Process
	offset  int64 // of a read or a write; usually memfs.Current
}

func onDescriptor(f func(target, Args) (int, syscall.Errno)) call {
	return func(p *Process, a Args) (int, syscall.Errno) {
		d := p.descriptor(a[0].int())
		if d == nil {
			return 0, unix.EBADF
		}
		return f(target{d, p, memfs.Current}, a)
	}
}

// positioned turns a read or a write into the call that has an offset as its fourth argument.
func positioned(f func(target, Args) (int, syscall.Errno)) call {
	return onFile(func(t target, a Args) (int, syscall.Errno) {
		if t.offset = a[3].int64(); t.offset < 0 {
			return 0, unix.EINVAL
		}
		return f(t, a)
	}, unix.ESPIPE)
}

func read(t target, a Args) (int, syscall.Errno)  { return t.read(array[byte](a[1], a[2])) }
func write(t target, a Args) (int, syscall.Errno) { return t.write(array[byte](a[1], a[2])) }

func readv(t target, a Args) (int, syscall.Errno) {
	vectors := array[unix.Iovec](a[1], a[2])
	b := gather(vectors)
	n, errno := t.read(b)
	scatter(vectors, b[:n])
	return n, errno
}

func writev(t target, a Args) (int, syscall.Errno) {
	b := gather(array[unix.Iovec](a[1], a[2]))
	if len(b) == 0 && t.isSocket() { // unlike write, it sends no empty message
		return 0, 0
	}
	return t.write(b)
}

func gather(vectors []unix.Iovec) (b []byte) {
	for _, v := range vectors {
		b = append(b, unsafe.Slice(v.Base, v.Len)...)
	}
	return b
}

func scatter(vectors []unix.Iovec, b []byte) {
	for _, v := range vectors {
		b = b[copy(unsafe.Slice(v.Base, v.Len), b):]
	}
}

func (t target) read(b []byte) (int, syscall.Errno) {
	switch {
	case t.flags&unix.O_ACCMODE == unix.O_WRONLY:
		return 0, unix.EBADF
	case t.pipe != nil:
		return t.readPipe(b)
	case t.inotify != nil:
		return t.readEvents(b)
	case t.socket != nil && len(b) == 0:
		return 0, 0
	case t.socket != nil:
		n, _, errno := t.receive(b, 0)
		return min(n, len(b)), errno
	case t.file == nil:
		return t.readCounter(b)
	case !t.file.Inode.Is(unix.S_IFCHR):
		return t.file.Read(b, t.offset)
	case t.file.Inode.Target == "null":
		return 0, 0
	case t.file.Inode.Target == "zero":
		clear(b)
	default:
		t.process.readEntropy(b)
	}
	return len(b), 0
}

func (t target) write(b []byte) (int, syscall.Errno) {
	switch {
	case t.flags&unix.O_ACCMODE == unix.O_RDONLY:
		return 0, unix.EBADF
	case t.pipe != nil:
		return t.writePipe(b)
	case t.socket != nil:
		return t.send(b, nil, 0)
	case t.file == nil:
		return t.writeCounter(b)
	case t.file.Inode.Is(unix.S_IFCHR):
		return len(b), 0
	}
	return t.writeFile(b)
}

// retries reports whether a call has to be made again, after it has waited for a signal. flags are those of recv(2).
func (t target) retries(errno syscall.Errno, flags int, s *sched.Signal) bool {
	if errno != unix.EAGAIN || !t.blocks(flags) {
		return false
	}
	t.process.kernel.Queue.Await(s, sched.Never)
	return true
}

// blocks reports whether a call with some flags of recv(2) may wait.
func (d *description) blocks(flags int) bool {
	return d.flags&unix.O_NONBLOCK == 0 && flags&unix.MSG_DONTWAIT == 0
}

func closeDescriptor(t target, a Args) (int, syscall.Errno) {
	t.process.close(a[0].int())
	return 0, 0
}

func dup(t target, _ Args) (int, syscall.Errno) {
	return t.process.duplicate(t.description, 0, false), 0
}

func dup2(t target, a Args) (int, syscall.Errno) {
	if a[0].int() == a[1].int() {
		return a[1].int(), 0
	}
	return dup3(t, Args{a[0], a[1]})
}

func dup3(t target, a Args) (int, syscall.Errno) {
	switch fd := a[1].int(); {
	case fd == a[0].int():
		return 0, unix.EINVAL
	case fd < 0 || fd >= maxDescriptors:
		return 0, unix.EBADF
	default:
		t.process.close(fd)
		return t.process.duplicate(t.description, fd, a[2].int()&unix.O_CLOEXEC != 0), 0
	}
}

func fcntl(t target, a Args) (int, syscall.Errno) {
	const settable = unix.O_APPEND | unix.O_NONBLOCK | unix.O_DIRECT
	switch command, value := a[1].int(), a[2].int(); command {
	case unix.F_DUPFD, unix.F_DUPFD_CLOEXEC:
		if value < 0 || value >= maxDescriptors {
			return 0, unix.EINVAL
		}
		return t.process.duplicate(t.description, value, command == unix.F_DUPFD_CLOEXEC), 0
	case unix.F_GETFD:
		if t.closeOnExec {
			return unix.FD_CLOEXEC, 0
		}
	case unix.F_SETFD:
		t.closeOnExec = value&unix.FD_CLOEXEC != 0
	case unix.F_GETFL:
		return t.flags, 0
	case unix.F_SETFL:
		if t.isPath() {
			return 0, unix.EBADF
		}
		if value&unix.O_ASYNC != 0 || (t.pipe != nil && value&unix.O_DIRECT != 0) {
			return 0, Unsupported
		}
		t.setFlags(t.flags&^settable | value&settable)
	case unix.F_GETLK, unix.F_SETLK, unix.F_SETLKW:
		return 0, t.lockRange(memfs.ProcessLock, command, at[unix.Flock_t](a[2]))
	case unix.F_OFD_GETLK, unix.F_OFD_SETLK, unix.F_OFD_SETLKW:
		return 0, t.lockRange(memfs.FileLock, command-unix.F_OFD_GETLK+unix.F_GETLK, at[unix.Flock_t](a[2]))
	case unix.F_GETPIPE_SZ, unix.F_SETPIPE_SZ:
		if t.pipe == nil {
			return 0, unix.EBADF
		}
		if command == unix.F_SETPIPE_SZ {
			return t.resizePipe(value)
		}
		return t.pipe.maxPages * pipePage, 0
	default:
		return 0, Unsupported
	}
	return 0, 0
}

func (d *description) setFlags(flags int) {
	d.flags = flags
	if d.file != nil {
		d.file.Flags = flags
	}
}

// inodeOf returns the inode of any description. Few programs ask for that of a socket, so it is created on demand.
func (p *Process) inodeOf(d *description) *memfs.Inode {
	switch {
	case d.file != nil:
		return d.file.Inode
	case d.inode != nil:
	case d.isSocket():
		d.inode = p.kernel.FS.NewAnonymous(unix.S_IFSOCK | 0o777)
	default:
		d.inode = p.kernel.FS.NewAnonymous(0o600)
	}
	return d.inode
}
