package fusefs

import (
	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/durable"
)

// This file applies package durable to the files of the directory.

type (
	span = durable.Span
	tick = durable.Tick
)

const (
	blockSize  = durable.BlockSize
	sectorSize = durable.SectorSize
)

// write writes to an open file. mapped is set for the pages of a mapping.
func (d *Disk) write(n *inode, b []byte, off int64, mapped bool) error {
	return d.edit(n, func() error {
		n.mapped = n.mapped || mapped
		return n.data.Write(medium{d, n, n.fd}, b, off)
	})
}

// resize is like edit, for a change of size. open says whether the change is made through an open
// file.
func (d *Disk) resize(n *inode, open bool, f func() error) error {
	first := false
	err := d.edit(n, func() error {
		blank := open && n.data.Blank && n.stamp.size == 0 && !n.data.Gone
		err := f()
		first = blank && !n.data.Blank && err == nil
		return err
	})
	if first {
		d.presize(n)
	}
	return err
}

// truncate sets the size of a pinned file, which fd has open for reading and writing.
func (d *Disk) truncate(n *inode, fd int, size int64) error {
	byFtruncate := fd == n.fd
	return d.resize(n, byFtruncate, func() error { return n.data.Truncate(medium{d, n, fd}, size) })
}

// allocate is fallocate on an open file.
func (d *Disk) allocate(n *inode, mode uint32, s span) error {
	return d.resize(n, true, func() error { return n.data.Allocate(medium{d, n, n.fd}, mode, s) })
}

// needsSpace reports whether writing a span of an open file needs new space.
func (d *Disk) needsSpace(n *inode, s span) bool { return durable.NeedsSpace(medium{d, n, n.fd}, s) }

// syncData makes a span of a file's data durable, except for lost blocks. It cannot fail for the whole file.
func (d *Disk) syncData(n *inode, s span) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.data.Sync(d.closed(n), s)
}

// failSync records a failed sync: the unsynced changes in its span are lost.
func (d *Disk) failSync(n *inode, s span) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.data.FailSync(d.closed(n), s)
}

// clean discards a file's undo information. n.mu is held.
func (d *Disk) clean(n *inode) { n.data.Clean(d.closed(n)) }

// A lastWrite is the most recent write, which a power failure may tear.
type lastWrite struct {
	n *inode // nil if there is no such write, or if it was synced
	span
}

// keepUnsynced makes some of a file's unsynced changes durable, and describes them.
func (d *Disk) keepUnsynced(n *inode, name string, o *durable.Reordering) (string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.data.KeepSome(d.closed(n), name, o)
}

// revert restores a file's durable contents, and returns the numbers of a LostFile. It keeps a part of the last write.
func (d *Disk) revert(n *inode, last lastWrite, seed uint64) (lost, tornBytes int64, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	fd, err := n.forceOpen()
	if err != nil {
		return 0, 0, err
	}
	defer unix.Close(fd)
	var torn span
	if last.n == n {
		torn = last.Tear(seed)
	}
	tornBytes = n.data.TornBytes(last.span, torn)
	lost, err = n.data.Revert(medium{d, n, fd}, torn)
	return lost, tornBytes, err
}
