//go:build linux && (amd64 || arm64)

package memfs

import (
	"io"
	"slices"
	"syscall"

	"github.com/distkit/dist/internal/cluster/disk/diskproto"
	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// A File is an open file or directory.
type File struct {
	Dentry
	Flags int // of open(2)

	caller  *Caller
	offset  int64
	closed  bool
	listing []string // of a directory, as of the last read at offset 0
}

// maxSize is the largest file of ext4, in bytes.
const maxSize = 16 << 40

// Open is open(2).
func (c *Caller) Open(e Entry, flags int, permissions uint32) (*File, syscall.Errno) {
	f, errno := c.open(e, flags, permissions)
	if errno != 0 {
		return nil, errno
	}
	f.Dentry = f.Inode.dentryAt(e.link)
	f.Inode.files = append(f.Inode.files, f)
	f.notify(syscall.IN_OPEN | f.exclusion())
	return f, 0
}

func (c *Caller) open(e Entry, flags int, permissions uint32) (*File, syscall.Errno) {
	f := &File{Flags: flags, caller: c}
	var errno syscall.Errno
	if flags&syscall.O_CREAT != 0 {
		if e.mustBeDir {
			return nil, syscall.EISDIR
		}
		if f.Inode, errno = c.Create(e, syscall.S_IFREG|permissions, ""); errno != syscall.EEXIST || flags&syscall.O_EXCL != 0 {
			return f, errno
		}
	}
	switch f.Inode, errno = e.existing(); {
	case errno != 0:
		return nil, errno
	case flags&syscall.O_DIRECTORY != 0 && !f.Inode.IsDir():
		return nil, syscall.ENOTDIR
	case flags&unix.O_PATH != 0:
		return f, 0
	case f.Inode.Is(syscall.S_IFLNK):
		return nil, syscall.ELOOP
	case f.Inode.IsDir() && flags&(syscall.O_ACCMODE|syscall.O_CREAT|syscall.O_TRUNC) != 0:
		return nil, syscall.EISDIR
	}
	switch errno := c.Guard.check(f.Inode, f.access()); {
	case errno != 0:
		return nil, errno
	case f.Inode.Is(syscall.S_IFSOCK), f.Inode.Is(0):
		return nil, syscall.ENXIO
	case !f.Inode.Is(syscall.S_IFREG):
		return f, 0
	case f.Inode.IsGenerated() && f.writable():
		return nil, syscall.EROFS
	case flags&syscall.O_TRUNC != 0:
		return f, c.Truncate(f.Inode.dentryAt(e.link), 0)
	}
	return f, f.Inode.load()
}

func (f *File) readable() bool { return f.Flags&(syscall.O_WRONLY|unix.O_PATH) == 0 }
func (f *File) writable() bool { return f.Flags&syscall.O_ACCMODE != syscall.O_RDONLY }

// access returns the permissions that opening the file takes.
func (f *File) access() (access uint32) {
	if f.readable() {
		access |= unix.R_OK
	}
	if f.writable() || f.Flags&syscall.O_TRUNC != 0 {
		access |= unix.W_OK
	}
	return access
}

// Close releases the locks that belong to the open file.
func (f *File) Close() {
	f.closed = true
	f.Inode.locks.release(f)
	f.Inode.files = slices.DeleteFunc(f.Inode.files, func(other *File) bool { return other == f })
	f.Inode.notifyIfGone()
}

// admit applies the faults to an operation on an inode.
func (c *Caller) admit(n *Inode, r request) syscall.Errno {
	if !c.owns(n) {
		return 0
	}
	if r.op == diskproto.Read && c.Disk.faults == nil {
		return 0
	}
	r.names = []string{n.pathFrom(c.Disk.root)}
	return c.Disk.admit(c, r)
}

// Current stands for the offset of the open file.
const Current = -1

// start returns where a read or a write begins.
func (f *File) start(off int64, writes bool) int64 {
	switch {
	case writes && f.Flags&syscall.O_APPEND != 0:
		return f.Inode.size
	case off == Current:
		return f.offset
	}
	return off
}

func spanOf(b []byte, off int64) durable.Span {
	return durable.Span{Off: off, End: off + int64(len(b))}
}

// misaligned reports whether a block device would reject a transfer with O_DIRECT.
func (f *File) misaligned(s durable.Span) bool {
	return f.Flags&syscall.O_DIRECT != 0 && (s.Off%durable.SectorSize != 0 || s.End%durable.SectorSize != 0)
}

// Read reads at an offset, which may be Current.
func (f *File) Read(b []byte, off int64) (int, syscall.Errno) {
	if f.Inode.IsGenerated() {
		f.Inode.refresh(f.start(off, false))
	}
	switch {
	case !f.readable():
		return 0, syscall.EBADF
	case f.Inode.IsDir():
		return 0, syscall.EISDIR
	case len(b) == 0, f.start(off, false) >= f.Inode.size:
		return 0, 0
	case f.misaligned(spanOf(b, f.start(off, false))):
		return 0, syscall.EINVAL
	}
	if errno := f.caller.admit(f.Inode, request{op: diskproto.Read, verb: "read"}); errno != 0 {
		return 0, errno
	}
	s := spanOf(b, f.start(off, false))
	f.Inode.writeBack(s)
	n := f.Inode.read(b, s.Off)
	if off == Current {
		f.offset += int64(n)
	}
	return n, 0
}

// Write writes at an offset, which may be Current.
func (f *File) Write(b []byte, off int64) (int, syscall.Errno) {
	s := spanOf(b, f.start(off, true))
	switch {
	case !f.writable():
		return 0, syscall.EBADF
	case len(b) == 0:
		return 0, 0
	case s.Off > maxSize-int64(len(b)):
		return 0, syscall.EFBIG
	case f.misaligned(s):
		return 0, syscall.EINVAL
	}
	if errno := f.caller.admit(f.Inode, request{op: diskproto.Write, verb: "write", offset: s.Off, needsSpace: f.needsSpace(s)}); errno != 0 {
		return 0, errno
	}
	s = spanOf(b, f.start(off, true)) // another goroutine may have written meanwhile
	f.Inode.writeBack(s)
	f.store(b, s.Off)
	before := f.offset
	if off == Current {
		f.offset = s.End
	}
	if f.Flags&syscall.O_DSYNC != 0 {
		if errno := f.sync(s, f.Flags&syscall.O_SYNC != syscall.O_SYNC); errno != 0 {
			if off == Current { // the data stays, but a retry overwrites it
				f.offset = before
			}
			return 0, errno
		}
	}
	return len(b), 0
}

// needsSpace reports whether a full disk would refuse to fill a span.
func (f *File) needsSpace(s durable.Span) bool {
	return f.caller.owns(f.Inode) && f.Inode.disk.faults != nil && durable.NeedsSpace(medium{f.Inode}, s)
}

// modify precedes a change of an inode's data, and reports whether that change can be lost. exclusion is for the watchers:
// see File.exclusion.
func (c *Caller) modify(d Dentry, exclusion uint32) (tracked bool) {
	n := d.Inode
	n.Modified = n.fs.Now()
	d.notify(syscall.IN_MODIFY | exclusion)
	if n.disk != nil && !c.owns(n) {
		n.disk.changedOutside(n)
	}
	return c.owns(n)
}

func (f *File) store(b []byte, off int64) {
	if n := f.Inode; f.caller.modify(f.Dentry, f.exclusion()) {
		n.fs.queue.Record(n.disk.name, "writes to", n.pathFrom(n.disk.root), b)
		n.data.Write(medium{n}, b, off)
	} else {
		n.write(b, off)
	}
}

// Truncate is truncate(2).
func (c *Caller) Truncate(d Dentry, size int64) syscall.Errno {
	if errno := c.Guard.check(d.Inode, unix.W_OK); errno != 0 && d.Inode.Is(syscall.S_IFREG) {
		return errno
	}
	return c.truncate(d, size, false)
}

// Truncate is ftruncate(2).
func (f *File) Truncate(size int64) syscall.Errno {
	if !f.writable() {
		return syscall.EINVAL
	}
	return f.caller.truncate(f.Dentry, size, true)
}

func (c *Caller) truncate(d Dentry, size int64, isOpen bool) syscall.Errno {
	n := d.Inode
	switch {
	case n.IsDir():
		return syscall.EISDIR
	case size < 0, !n.Is(syscall.S_IFREG):
		return syscall.EINVAL
	case n.IsGenerated():
		return syscall.EROFS
	case size > maxSize:
		return syscall.EFBIG
	}
	return c.resize(d, 0, isOpen, request{op: diskproto.Write, verb: "truncate"}, func(tracked bool) {
		if tracked {
			n.data.Truncate(medium{n}, size)
		} else {
			n.truncate(size)
		}
	})
}

// Allocate is fallocate(2).
func (f *File) Allocate(mode uint32, off, length int64) syscall.Errno {
	n := f.Inode
	s := durable.Span{Off: off, End: off + length}
	punches := mode&durable.PunchHole != 0
	switch {
	case off < 0, length <= 0:
		return syscall.EINVAL
	case mode&^(durable.Clearing|durable.KeepSize) != 0, punches && mode != durable.PunchHole|durable.KeepSize:
		return syscall.EOPNOTSUPP
	case !f.writable():
		return syscall.EBADF
	case length > maxSize-off:
		return syscall.EFBIG
	}
	return f.caller.resize(f.Dentry, f.exclusion(), true, request{op: diskproto.Write, verb: "allocate", needsSpace: !punches && f.needsSpace(s)}, func(tracked bool) {
		if tracked {
			n.data.Allocate(medium{n}, mode, s)
		} else {
			n.allocate(mode, s)
		}
	})
}

// resize makes a change of size. The first size of a blank file is journaled like a name.
func (c *Caller) resize(d Dentry, exclusion uint32, isOpen bool, r request, apply func(tracked bool)) syscall.Errno {
	n := d.Inode
	if errno := n.load(); errno != 0 {
		return errno
	}
	if errno := c.admit(n, r); errno != 0 {
		return errno
	}
	n.writeBack(durable.WholeFile)
	wasBlank := n.data.Blank && n.size == 0 && !n.data.Gone
	apply(c.modify(d, exclusion))
	if !isOpen || !wasBlank || n.data.Blank {
		return 0
	}
	n.data.Clean(medium{n})
	c.journal(change{
		what: func() string { return "size of " + n.pathFrom(n.disk.root) },
		undo: func() {
			n.truncate(0)
			n.data.Clean(medium{n})
			n.reserved = nil
		},
		involved: []*Inode{n},
	})
	n.data.Layout = n.changed
	return 0
}

// Sync is fsync(2), or fdatasync(2).
func (f *File) Sync(dataOnly bool) syscall.Errno { return f.sync(durable.WholeFile, dataOnly) }

func (f *File) sync(s durable.Span, dataOnly bool) syscall.Errno {
	n := f.Inode
	if !f.caller.owns(n) {
		return 0
	}
	if wrote, neededSpace := n.writeBack(s); wrote { // the stores have happened, so they are not crash points
		r := request{op: diskproto.Write, names: []string{n.pathFrom(n.disk.root)}, needsSpace: neededSpace}
		errno := n.disk.hit(r)
		n.disk.delay(r)
		if errno != 0 {
			if errno != syscall.ENOSPC || !neededSpace { // a full disk loses no data
				n.data.FailSync(medium{n}, s)
			}
			return errno
		}
	}
	errno := f.caller.admit(n, request{op: diskproto.Sync, verb: "sync"})
	if errno == 0 {
		n.disk.sync(n, s, dataOnly)
	} else if errno != errKilled {
		n.data.FailSync(medium{n}, s)
	}
	return errno
}

// SetOffset is lseek(2). As Linux allows, it reports no holes.
func (f *File) SetOffset(off int64, whence int) (int64, syscall.Errno) {
	switch size := f.Inode.size; whence {
	case io.SeekStart:
	case io.SeekCurrent:
		off += f.offset
	case io.SeekEnd:
		off += size
	case unix.SEEK_DATA, unix.SEEK_HOLE:
		if off < 0 || off >= size {
			return 0, syscall.ENXIO
		}
		if whence == unix.SEEK_HOLE {
			off = size
		}
	default:
		return 0, syscall.EINVAL
	}
	if off < 0 {
		return 0, syscall.EINVAL
	}
	f.offset = off
	return off, 0
}

// ReadDir passes the next entries of a directory to accept, with the offset that follows each, until it returns false.
func (f *File) ReadDir(accept func(name string, n *Inode, next int64) bool) syscall.Errno {
	switch {
	case !f.Inode.IsDir():
		return syscall.ENOTDIR
	case f.Inode.Links() == 0:
		return syscall.ENOENT
	case f.offset == 0:
		f.listing = f.Inode.listing()
	}
	for ; f.offset < int64(len(f.listing)); f.offset++ {
		name := f.listing[f.offset]
		if n := f.Inode.Child(name); n != nil && !accept(name, n, f.offset+1) {
			break
		}
	}
	return 0
}

// Append writes to the end of a regular file at once, past any fault.
func (f *File) Append(b []byte) {
	if f.Inode.Is(syscall.S_IFREG) {
		f.store(b, f.Inode.size)
	}
}
