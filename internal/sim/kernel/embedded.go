//go:build linux && (amd64 || arm64)

package kernel

import (
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has embedded nodes. Each run of one, an incarnation, is a process on the node's host that shares the test's descriptors, except for
// the standard ones. Its goroutines may run on after its exit, so the exit fences it: nothing that it does has any effect.

// An incarnation is the part of a Process that only an embedded node has.
type incarnation struct {
	test     *Process
	standard []*descriptor
	isFenced bool
}

// An IncarnationBody is the Body of an incarnation.
type IncarnationBody interface {
	Body
	// IsClosing reports whether the test is shutting down the incarnation after its exit. Its changes to files then succeed, and are discarded.
	IsClosing() bool
	// Stores is told of each write to a regular file that the incarnation has opened, and of each sync.
	Stores(file *memfs.Inode, isOnDisk, isSync bool)
}

// Embed is like [Host.Start], for an incarnation in the process p.
func (p *Process) Embed(h *Host, c Command, run func(*Process) IncarnationBody) (*Process, error) {
	h.clock = p.Host.clock // a deadline may be set by one, and awaited by the other
	h.Net.Embed(p.Host.Net)
	l, err := h.newProcess(c)
	if err != nil {
		return nil, err
	}
	l.incarnation = &incarnation{test: p, standard: l.descriptors}
	l.descriptorTable = p.descriptorTable
	l.files.Memory, l.dir, l.umask = p.files.Memory, p.dir, p.umask
	l.Body = run(l)
	return l, nil
}

// IsEmbedded reports whether the process is an incarnation.
func (p *Process) IsEmbedded() bool { return p.incarnation != nil }

func (p *Process) isFenced() bool { return p.incarnation != nil && p.incarnation.isFenced }

// fence ends an incarnation. Its descriptors keep their numbers, or its code would close those of others.
func (p *Process) fence() {
	p.incarnation.isFenced, p.files.IsFenced = true, true
	p.files.Memory.Detach(&p.files)
	for _, d := range p.descriptors {
		switch {
		case d == nil || d.owner != p:
		case d.file != nil:
			d.file.Unlock()
		case d.isSocket() && (d.user == p || d.socket.Conn() != nil):
			closed := d.description
			d.description, d.user = &description{socket: closed.socket.Remains(), flags: closed.flags, users: 1, owner: p}, p
			closed.release()
		}
	}
	for _, d := range p.descriptors { // as on Linux, a port stays open while the test holds a descriptor of its own for it
		if d != nil && d.owner == p && d.user != p && d.isSocket() {
			d.owner = p.incarnation.test
			d.socket.MoveTo(d.owner.Host.Net)
		}
	}
}

// refuse returns the result of a change to a file by a fenced incarnation.
func (p *Process) refuse(size int) (int, syscall.Errno) {
	if p.Body.(IncarnationBody).IsClosing() {
		return size, 0
	}
	return 0, syscall.EIO
}

// alters is for the calls that change files.
func alters(c call) call {
	return func(p *Process, a Args) (int, syscall.Errno) {
		if p.isFenced() {
			return p.refuse(0)
		}
		return c(p, a)
	}
}

// openFenced is open(2) for a fenced incarnation that is about to change a file.
func (p *Process) openFenced() (int, syscall.Errno) {
	if _, errno := p.refuse(0); errno != 0 {
		return 0, errno
	}
	e, _ := p.view.Resolve(p.dir, "/dev/null", true)
	f, errno := p.files.Open(e, unix.O_RDWR, 0)
	if errno != 0 {
		return 0, errno
	}
	return p.install(&description{file: f}, unix.O_RDWR), 0
}

// writeFile writes to a regular file.
func (t target) writeFile(b []byte) (int, syscall.Errno) {
	if t.process.isFenced() && t.isStandard { // a logger may not survive an error
		return len(b), 0
	} else if t.process.isFenced() {
		return t.process.refuse(len(b))
	}
	t.noteStore(false)
	return t.file.Write(b, t.offset)
}

func (t target) noteStore(isSync bool) {
	if p := t.process; p.incarnation != nil && t.owner == p && !t.isStandard {
		p.Body.(IncarnationBody).Stores(t.file.Inode, p.files.IsOnDisk(t.file.Inode), isSync)
	}
}

// useSocket precedes traffic. A socket of the test belongs to the first incarnation that uses it: harnesses open their listeners first, to
// learn the addresses.
func (t target) useSocket() syscall.Errno {
	switch p := t.process; {
	case p.incarnation == nil, t.isChannel:
	case t.owner == p:
		t.user = p
	case p.incarnation.isFenced:
		return syscall.ENETDOWN
	case t.owner == p.incarnation.test:
		t.owner, t.user = p, p
		t.socket.MoveTo(p.Host.Net)
	}
	return 0
}

// Holdings reports whether the process, which shares its descriptors, owns any file or socket, and whether it owns a listener.
func (p *Process) Holdings() (ownsAny, listens bool) {
	for _, d := range p.descriptors {
		if d != nil && d.owner == p && !d.isChannel && !d.isStandard && (d.file != nil || d.isSocket()) {
			ownsAny, listens = true, listens || d.isSocket() && d.socket.IsListening()
		}
	}
	return ownsAny, listens
}
