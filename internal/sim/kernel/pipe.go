//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"math/bits"
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has pipes and FIFOs; see pipe(7), and fs/pipe.c in Linux.

// Sizes in bytes.
const (
	pipePage        = 4096 // also PIPE_BUF
	pipeCapacity    = 64 << 10
	maxPipeCapacity = 1 << 20 // pipe-max-size
)

// A pipe is what all open ends of an inode share. As in Linux its capacity is a number of pages, which need not be full.
type pipe struct {
	data     bytes.Buffer
	pages    []pageUse
	maxPages int

	readers, writers   openCount
	readable, writable sched.Signal
}

// A pageUse says how many bytes of a page have been written, and how many of those read.
type pageUse struct{ written, read int }

// An openCount counts the descriptions of one side of a pipe.
type openCount struct{ now, ever int }

func (c *openCount) add() {
	c.now++
	c.ever++
}

// A pipeEnd is an open pipe.
type pipeEnd struct {
	*pipe
	reads, writes bool
	// A FIFO that is opened without a writer has no hangup until one has come and gone.
	earlierWriters int
	forget         func() // after the last close
}

func pipe2(p *Process, a Args) (int, syscall.Errno) {
	flags := a[1].int()
	switch {
	case flags&unix.O_DIRECT != 0: // packets
		return 0, Unsupported
	case flags&^(unix.O_CLOEXEC|unix.O_NONBLOCK) != 0:
		return 0, unix.EINVAL
	}
	n := p.kernel.FS.NewAnonymous(unix.S_IFIFO | 0o600)
	*at[[2]int32](a[0]) = [2]int32{int32(p.installPipe(n, flags|unix.O_RDONLY)), int32(p.installPipe(n, flags|unix.O_WRONLY))}
	return 0, 0
}

// installPipe opens an end of the pipe of an inode, without waiting for the other.
func (p *Process) installPipe(n *memfs.Inode, flags int) int {
	pipes := p.kernel.pipes
	if pipes[n] == nil {
		pipes[n] = &pipe{maxPages: pipeCapacity / pipePage}
	}
	mode := flags & unix.O_ACCMODE
	e := &pipeEnd{pipe: pipes[n], reads: mode != unix.O_WRONLY, writes: mode != unix.O_RDONLY, forget: func() { delete(pipes, n) }}
	if e.reads {
		e.readers.add()
	}
	if e.writes {
		e.writers.add()
	}
	e.readable.Wake()
	return p.install(&description{pipe: e, inode: n}, flags)
}

// openFIFO is open(2) for a FIFO, or for a pipe by way of /proc.
func (p *Process) openFIFO(n *memfs.Inode, flags int) (int, syscall.Errno) {
	if flags&unix.O_DIRECT != 0 {
		return 0, unix.EINVAL
	}
	fd := p.installPipe(n, flags) // before the wait, so that an exit closes it
	e := p.descriptor(fd).pipe
	partners := &e.readers
	if e.reads {
		partners = &e.writers
	}
	switch {
	case partners.now > 0, n.IsAnonymous():
	case flags&unix.O_NONBLOCK == 0:
		for before := partners.ever; partners.ever == before; {
			p.kernel.Queue.Await(&e.readable, sched.Never)
		}
	case e.reads:
		e.earlierWriters = e.writers.ever
	default:
		p.close(fd)
		return 0, unix.ENXIO
	}
	return fd, 0
}

func (e *pipeEnd) close() {
	if e.reads {
		e.readers.now--
	}
	if e.writes {
		e.writers.now--
	}
	switch {
	case e.readers.now == 0 && e.writers.now == 0:
		e.forget()
	case e.readers.now == 0, e.writers.now == 0:
		e.readable.Broadcast()
		e.writable.Broadcast()
	}
}

// signals leaves out the one that concerns only the other side.
func (e *pipeEnd) signals() (readable, writable *sched.Signal) {
	switch {
	case !e.writes:
		return &e.readable, &e.readable
	case !e.reads:
		return &e.writable, &e.writable
	}
	return &e.readable, &e.writable
}

func (p *pipe) isFull() bool { return len(p.pages) >= p.maxPages }

func (e *pipeEnd) events() (events int16) {
	if e.reads && len(e.pages) > 0 {
		events |= unix.POLLIN
	}
	if e.reads && e.writers.now == 0 && e.writers.ever != e.earlierWriters {
		events |= unix.POLLHUP
	}
	if e.writes && !e.isFull() {
		events |= unix.POLLOUT
	}
	if e.writes && e.readers.now == 0 {
		events |= unix.POLLERR
	}
	return events
}

func (t target) readPipe(b []byte) (int, syscall.Errno) {
	p := t.pipe
	for len(p.pages) == 0 && p.writers.now > 0 && len(b) > 0 {
		if !t.retries(unix.EAGAIN, 0, &p.readable) {
			return 0, unix.EAGAIN
		}
	}
	wasFull := p.isFull()
	n := copy(b, p.data.Next(len(b)))
	for left := n; left > 0; {
		first := &p.pages[0]
		taken := min(left, first.written-first.read)
		left -= taken
		if first.read += taken; first.read == first.written {
			p.pages = p.pages[1:]
		}
	}
	if wasFull && !p.isFull() {
		p.writable.Broadcast()
	}
	return n, 0
}

func (t target) writePipe(b []byte) (sent int, errno syscall.Errno) {
	p := t.pipe
	for sent < len(b) && errno == 0 {
		if p.readers.now == 0 {
			t.process.breakPipe()
			errno = unix.EPIPE
		} else if n := p.put(b[sent:]); n > 0 {
			sent += n
		} else if !t.retries(unix.EAGAIN, 0, &p.writable) {
			errno = unix.EAGAIN
		}
	}
	if sent == 0 {
		return 0, errno
	}
	host := t.process.Host.Net.Name
	t.process.kernel.Queue.Record(host, "writes locally to", host, nil)
	t.process.spin()
	return sent, 0
}

// put takes as much of b as fits. It never splits a write of up to a page.
func (p *pipe) put(b []byte) (n int) {
	if odd := len(b) % pipePage; len(p.pages) > 0 && p.pages[len(p.pages)-1].written+odd <= pipePage {
		p.pages[len(p.pages)-1].written += odd
		n = odd
	}
	for n < len(b) && !p.isFull() {
		size := min(len(b)-n, pipePage)
		p.pages = append(p.pages, pageUse{written: size})
		n += size
	}
	if n > 0 {
		p.data.Write(b[:n])
		p.readable.Broadcast()
	}
	return n
}

// breakPipe sends SIGPIPE, which kills no Go program: package os itself exits for the standard output.
func (p *Process) breakPipe() { p.Body.Signal(unix.SIGPIPE) }

// resizePipe is F_SETPIPE_SZ.
func (t target) resizePipe(size int) (int, syscall.Errno) {
	p := t.pipe
	pages := 1 << bits.Len(uint((max(size, 1)-1)/pipePage))
	switch {
	case size < 0:
		return 0, unix.EINVAL
	case size > maxPipeCapacity && t.process.kernel.uid != 0:
		return 0, unix.EPERM
	case pages < len(p.pages):
		return 0, unix.EBUSY
	}
	p.maxPages = pages
	p.writable.Broadcast()
	return pages * pipePage, 0
}
