//go:build linux && (amd64 || arm64)

package memfs

import (
	"bytes"
	"fmt"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/disk/durable"
)

// A mirror is a copy of a mapped file in anonymous memory of Linux (memfd_create). Programs map the mirror, so protections and
// the end of the file work as usual. Their stores are found by comparing the two, as if the pages were written back just then.
type mirror struct {
	fs       *FS
	fd       int
	mappings []*Mapping
}

// do changes the mirror, if there is one.
func (m *mirror) do(change func() error) {
	var err error
	if m != nil {
		m.fs.bypass(func() { err = change() })
	}
	if err != nil {
		panic(fmt.Errorf("update the memory of a mapped file: %w", err))
	}
}

func (m *mirror) write(b []byte, off int64) {
	if m != nil { // most files are not mapped, and need no closure
		m.do(func() error {
			_, err := syscall.Pwrite(m.fd, b, off)
			return err
		})
	}
}

func (m *mirror) truncate(size int64) { m.do(func() error { return syscall.Ftruncate(m.fd, size) }) }

func (m *mirror) punch(s durable.Span) {
	m.do(func() error { return syscall.Fallocate(m.fd, durable.PunchHole|durable.KeepSize, s.Off, s.End-s.Off) })
}

// A Mapping is a range of memory that a process has mapped.
type Mapping struct {
	Addr, Length uintptr

	fs     *FS
	file   *File // nil if it is anonymous
	offset int64
	stores bool // they would change the file
	syncs  bool // msync is not a no-op
}

// Map is mmap(2) without an address. f is nil for anonymous memory.
func (fs *FS) Map(f *File, length uintptr, prot, flags int, offset int64) (*Mapping, syscall.Errno) {
	m := &Mapping{Length: uintptr(durable.RoundUp(int64(length))), fs: fs, file: f, offset: offset}
	fd := -1
	if f != nil {
		m.stores = prot&syscall.PROT_WRITE != 0 && flags&syscall.MAP_SHARED != 0
		m.syncs = flags&syscall.MAP_SHARED != 0 && f.writable()
		writeDenied := m.stores && !f.writable()
		if !f.readable() || writeDenied {
			return nil, syscall.EACCES
		}
		if !f.Inode.Is(syscall.S_IFREG) {
			return nil, syscall.ENODEV
		}
		mirror := f.Inode.openMirror()
		fd, mirror.mappings = mirror.fd, append(mirror.mappings, m)
	}
	flags &= syscall.MAP_SHARED | syscall.MAP_PRIVATE | syscall.MAP_ANONYMOUS | syscall.MAP_NORESERVE
	var errno syscall.Errno
	fs.bypass(func() {
		m.Addr, _, errno = syscall.RawSyscall6(syscall.SYS_MMAP, 0, length, uintptr(prot), uintptr(flags), uintptr(fd), uintptr(offset))
	})
	if errno != 0 {
		m.release()
		return nil, errno
	}
	return m, 0
}

func (n *Inode) openMirror() *mirror {
	if n.mirror == nil {
		m := &mirror{fs: n.fs}
		m.do(func() (err error) {
			m.fd, err = unix.MemfdCreate("dist", unix.MFD_CLOEXEC)
			return err
		})
		for i, page := range n.pages {
			m.write(page[:], i*pageSize)
		}
		m.truncate(n.size)
		n.mirror = m
	}
	return n.mirror
}

// Resize is mremap(2) with MREMAP_MAYMOVE.
func (m *Mapping) Resize(length uintptr) (errno syscall.Errno) {
	m.fs.bypass(func() {
		var addr uintptr
		if addr, _, errno = syscall.RawSyscall6(syscall.SYS_MREMAP, m.Addr, m.Length, length, unix.MREMAP_MAYMOVE, 0, 0); errno == 0 {
			m.Addr, m.Length = addr, uintptr(durable.RoundUp(int64(length)))
		}
	})
	return errno
}

// Sync is msync(2) with MS_SYNC, for a part of the mapping.
func (m *Mapping) Sync(addr, length uintptr) syscall.Errno {
	if !m.syncs {
		return 0
	}
	off := m.offset + int64(addr-m.Addr)
	s := durable.Span{Off: off, End: min(durable.RoundUp(off+int64(length)), m.file.Inode.size)}
	if s == (durable.Span{End: m.file.Inode.size}) {
		s = durable.WholeFile
	}
	return m.file.sync(s, true)
}

// Unmap removes the mapping. Its stores stay in the file.
func (m *Mapping) Unmap() {
	m.fs.bypass(func() { syscall.RawSyscall(syscall.SYS_MUNMAP, m.Addr, m.Length, 0) })
	m.release()
}

func (m *Mapping) release() {
	if m.file == nil {
		return
	}
	n := m.file.Inode
	n.writeBack(durable.WholeFile)
	n.mirror.mappings = slices.DeleteFunc(n.mirror.mappings, func(other *Mapping) bool { return other == m })
	if len(n.mirror.mappings) == 0 {
		n.mirror.do(func() error { return syscall.Close(n.mirror.fd) })
		n.mirror = nil
	}
}

// writeBack turns the stores to the mapped pages of a span into writes. It reports whether there were any, and whether a full
// disk would have refused one.
func (n *Inode) writeBack(s durable.Span) (wrote, neededSpace bool) {
	m := n.mirror
	if m == nil {
		return false, false
	}
	writer := slices.IndexFunc(m.mappings, func(m *Mapping) bool { return m.stores })
	if writer < 0 {
		return false, false
	}
	mapped, known := make([]byte, pageSize), make([]byte, pageSize)
	for off := durable.RoundDown(s.Off); off < min(s.End, n.size); off += pageSize {
		m.do(func() (err error) {
			if off, err = syscall.Seek(m.fd, off, unix.SEEK_DATA); err == syscall.ENXIO {
				off = n.size
				return nil
			}
			_, err = syscall.Pread(m.fd, mapped, off)
			return err
		})
		if size := n.read(known, off); !bytes.Equal(mapped[:size], known[:size]) {
			f := m.mappings[writer].file
			wrote, neededSpace = true, neededSpace || f.needsSpace(spanOf(mapped[:size], off))
			f.store(mapped[:size], off)
		}
	}
	return wrote, neededSpace
}
