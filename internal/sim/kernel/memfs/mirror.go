//go:build linux && (amd64 || arm64)

package memfs

import (
	"bytes"
	"fmt"
	"slices"
	"syscall"
	"unsafe"

	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// A mirror is a copy of a mapped file in anonymous memory of Linux (memfd_create). Programs map the mirror, so protections and
// the end of the file work as usual. Their stores are found by comparing the two, as if the pages were written back just then.
type mirror struct {
	fs       *FS
	fd       int
	mappings []*mapping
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

func (n *Inode) openMirror() *mirror {
	if n.mirror == nil {
		m := &mirror{fs: n.fs}
		m.do(func() error {
			fd, _, errno := syscall.RawSyscall(unix.SYS_MEMFD_CREATE, uintptr(unsafe.Pointer(unsafe.StringData("dist\x00"))), unix.MFD_CLOEXEC, 0)
			if m.fd = int(fd); errno != 0 {
				return errno
			}
			return nil
		})
		for i, page := range n.pages {
			if *page != [pageSize]byte{} { // a hole reads the same, and writeBack skips it
				m.write(page[:], i*pageSize)
			}
		}
		m.truncate(n.size)
		n.mirror, n.fs.mirrors = m, append(n.fs.mirrors, m)
	}
	return n.mirror
}

// attach adds a mapping to the mirror of its file, if it has a file.
func (m *mapping) attach() {
	if m.file != nil {
		mirror := m.file.Inode.openMirror()
		mirror.mappings = append(mirror.mappings, m)
	}
}

// detach undoes attach. The mapping's stores stay in the file.
func (m *mapping) detach() {
	if m.file == nil {
		return
	}
	n := m.file.Inode
	n.writeBack(durable.WholeFile)
	n.mirror.mappings = slices.DeleteFunc(n.mirror.mappings, func(other *mapping) bool { return other == m })
	if len(n.mirror.mappings) == 0 {
		n.mirror.do(func() error { return syscall.Close(n.mirror.fd) })
		n.fs.mirrors = slices.DeleteFunc(n.fs.mirrors, func(other *mirror) bool { return other == n.mirror })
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
	writer := slices.IndexFunc(m.mappings, func(m *mapping) bool { return m.stores })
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
		if off >= s.End { // where a hole ends depends on the machine's page size
			break
		}
		if size := n.read(known, off); !bytes.Equal(mapped[:size], known[:size]) {
			f := m.mappings[writer].file
			wrote, neededSpace = true, neededSpace || f.needsSpace(spanOf(mapped[:size], off))
			f.store(mapped[:size], off)
		}
	}
	return wrote, neededSpace
}
