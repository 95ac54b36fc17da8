package fusefs

import (
	"io"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/durable"
)

// A medium implements durable.Medium for a file that fd has open.
type medium struct {
	d  *Disk
	n  *inode
	fd int
}

// closed returns the medium of a file that need not be pinned, for the methods that do not touch its contents.
func (d *Disk) closed(n *inode) medium { return medium{d, n, -1} }

func (m medium) Size() int64                           { return m.n.stamp.size }
func (m medium) Read(b []byte, off int64) (int, error) { return pread(m.fd, b, off) }
func (m medium) Write(b []byte, off int64) error       { return pwrite(m.fd, b, off) }
func (m medium) Truncate(size int64) error             { return unix.Ftruncate(m.fd, size) }

func (m medium) Allocate(mode uint32, s span) error {
	return unix.Fallocate(m.fd, mode, s.Off, s.End-s.Off)
}

func (m medium) NextData(off int64) (int64, bool) {
	next, err := unix.Seek(m.fd, off, unix.SEEK_DATA)
	if err != nil {
		return off, err != unix.ENXIO
	}
	return next, true
}

func (m medium) Usage() (size, allocated int64) {
	var st unix.Stat_t
	unix.Fstat(m.fd, &st)
	return st.Size, st.Blocks * sectorSize
}

// Reservations are tracked here because SEEK_DATA reports them as holes, and not every file system supports FIEMAP.
func (m medium) Reservation() durable.Spans {
	m.d.mu.Lock()
	defer m.d.mu.Unlock()
	return m.d.reserved[m.n.key]
}

func (m medium) Reserve(s durable.Spans) {
	m.d.mu.Lock()
	defer m.d.mu.Unlock()
	if m.d.reserved[m.n.key] = s; s == nil {
		delete(m.d.reserved, m.n.key)
	}
}

func (m medium) Save(b *[blockSize]byte) (slot, error) { return m.d.undo.put(b) }
func (m medium) Load(s slot, b *[blockSize]byte) error { return m.d.undo.get(s, b) }
func (m medium) Release(s slot)                        { m.d.undo.release(s) }

func (m medium) Now() tick      { return tick(m.d.clock.Load()) }
func (m medium) NewEntry() tick { return tick(m.d.clock.Add(1)) }

func (m medium) SetUnsynced(unsynced bool) {
	d, n := m.d, m.n
	d.mu.Lock()
	defer d.mu.Unlock()
	if unsynced {
		d.dirty[n] = true
		n.refs++
	} else if d.dirty[n] {
		delete(d.dirty, n)
		d.drop(n, 1)
	}
}

func (m medium) Wrote(s span) {
	d := m.d
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.powerless:
	case d.last.n == m.n:
		d.last.span = d.last.Then(s)
	default:
		d.last = lastWrite{m.n, s}
	}
}

func (m medium) Complete() {
	m.d.mu.Lock()
	defer m.d.mu.Unlock()
	if m.d.last.n == m.n {
		m.d.last.n = nil
	}
}

// pread reads until b is full or the file ends.
func pread(fd int, b []byte, off int64) (n int, err error) {
	for n < len(b) {
		k, err := unix.Pread(fd, b[n:], off+int64(n))
		if err == unix.EINTR {
			continue
		}
		if err != nil {
			return n, err
		}
		if k == 0 {
			break
		}
		n += k
	}
	return n, nil
}

func pwrite(fd int, b []byte, off int64) error {
	for len(b) > 0 {
		k, err := unix.Pwrite(fd, b, off)
		if err == unix.EINTR {
			continue
		}
		if err != nil {
			return err
		}
		if k == 0 {
			return io.ErrShortWrite
		}
		b, off = b[k:], off+int64(k)
	}
	return nil
}
