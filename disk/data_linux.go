package disk

import (
	"cmp"
	"io"
	"math"
	"math/rand/v2"

	"golang.org/x/sys/unix"
)

// blockSize is the unit in which the kernel writes back a file: a page.
const (
	blockSize  = 4096
	sectorSize = 512 // the unit that a disk writes atomically
)

// data is the undo information that restores a file's contents after a power failure.
type data struct {
	dirty    bool            // something has changed since the last sync
	size     int64           // the size at the last sync
	reserved spans           // the reserved space at the last sync
	blocks   map[int64]block // the changed blocks, by number; holes that are still holes are omitted

	// These changes are in the journal, so they become durable when any part of the file is synced:
	resized int64 // the size without appends
	cleared spans // truncated, punched or zeroed

	history history
}

// A block describes the durable contents of a block that has unsynced changes.
type block struct {
	old     slot
	intact  int32 // bytes at its start that are durable, if it was only appended to
	hole    bool  // the block was a hole
	written bool  // the block was written, not just cleared
	// lost is set when a sync has failed. The kernel then marks the page clean, so the next sync
	// succeeds without writing it. Only a new write to the page clears lost.
	lost bool

	since tick // the tick of the first write since the block was cleared; 0 if there is none
	needs tick // the tick of the last write that filled a hole or extended the file; 0 if there is none
	kept  bool // a reordering has kept the block's current contents
}

// markDirty must be called before any change to a file's data. n.mu is held, by [Disk.edit].
func (d *Disk) markDirty(n *inode) {
	a := &n.data
	n.blank = false
	if a.dirty || n.gone {
		return
	}
	a.dirty, a.size, a.resized, a.reserved = true, n.stamp.size, n.stamp.size, d.reservation(n)
	a.history = history{}
	if a.blocks == nil { // otherwise the file is already in d.dirty, because of lost blocks
		a.blocks = make(map[int64]block)
		d.mu.Lock()
		d.dirty[n] = true
		n.refs++
		d.mu.Unlock()
	}
}

// save records the durable contents of block i of a dirty file, before span s is written or
// cleared.
func (d *Disk) save(n *inode, fd int, i int64, s span, write bool) error {
	if n.gone {
		return nil
	}
	a, start := &n.data, i*blockSize
	b, saved := a.blocks[i]
	if durable := min(blockSize, a.size-start); !saved && durable > 0 {
		var old [blockSize]byte
		_, err := pread(fd, old[:durable], start)
		if err == nil {
			b.old, err = d.undo.put(&old)
		}
		if err != nil {
			return err
		}
		b.intact = int32(durable)
		b.hole = b.old == 0 && d.needsSpace(n, fd, span{start, start + durable})
	}
	if s.off < start+int64(b.intact) {
		b.intact = 0
	}
	b.lost, b.written = false, b.written || write
	if !write {
		b.since, b.needs = 0, 0
	} else {
		now := tick(d.clock.Load())
		b.since = cmp.Or(b.since, now)
		if n.holes.remove(span{start, start + blockSize}) || min(s.end, start+blockSize) > n.stamp.size {
			b.needs = now
		}
	}
	a.blocks[i] = b
	return nil
}

// saveCleared saves the blocks of a span that is about to be cleared. It skips holes.
func (d *Disk) saveCleared(n *inode, fd int, s span) error {
	for off, ok := nextData(fd, s.off); ok && off < s.end; off, ok = nextData(fd, roundUp(off+1)) {
		if err := d.save(n, fd, off/blockSize, span{off, s.end}, false); err != nil {
			return err
		}
	}
	return nil
}

// write writes to an open file. mapped is set for the pages of a mapping.
func (d *Disk) write(n *inode, b []byte, off int64, mapped bool) error {
	return d.edit(n, func() error {
		d.markDirty(n)
		s := span{off, off + int64(len(b))}
		n.mapped = n.mapped || mapped
		n.holes.add(span{roundUp(n.stamp.size), roundDown(off)})
		for i := range s.blocks() {
			if err := d.save(n, n.fd, i, s, true); err != nil {
				return err
			}
		}
		d.wrote(lastWrite{n, s.off, s.end})
		if s.end > n.stamp.size && !n.gone {
			n.data.history.append(span{max(s.off, n.stamp.size), s.end}, tick(d.clock.Load()))
		}
		return pwrite(n.fd, b, off)
	})
}

// resize is like edit, for a change of size. open says whether the change is made through an open
// file.
func (d *Disk) resize(n *inode, open bool, f func() error) error {
	first := false
	err := d.edit(n, func() error {
		blank := open && n.blank && n.stamp.size == 0
		err := f()
		first = blank && !n.blank && err == nil
		return err
	})
	if first {
		d.presize(n)
	}
	return err
}

// truncate sets the size of a pinned file, which fd has open for reading and writing.
func (d *Disk) truncate(n *inode, fd int, size int64) error {
	return d.resize(n, fd == n.fd, func() error { // by ftruncate
		cut := span{size, n.stamp.size}
		if cut.off == cut.end {
			return nil
		}
		d.markDirty(n)
		if err := d.saveCleared(n, fd, cut); err != nil {
			return err
		}
		d.wrote(lastWrite{})
		if err := unix.Ftruncate(fd, size); err != nil {
			return err
		}
		n.data.resized = size
		d.noteResize(n, size)
		if cut.off < cut.end {
			n.data.cleared = n.data.cleared.with(cut)
			d.setReservation(n, d.reservation(n).without(span{size, math.MaxInt64}))
		}
		return nil
	})
}

// clearingModes are the modes of fallocate that change data.
const clearingModes = unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_ZERO_RANGE

// allocate is fallocate on an open file.
func (d *Disk) allocate(n *inode, mode uint32, s span) error {
	return d.resize(n, true, func() error {
		d.markDirty(n)
		if mode&clearingModes != 0 {
			if err := d.saveCleared(n, n.fd, s); err != nil {
				return err
			}
		}
		d.wrote(lastWrite{})
		if err := unix.Fallocate(n.fd, mode, s.off, s.end-s.off); err != nil {
			return err
		}
		a := &n.data
		if mode&clearingModes != 0 {
			a.cleared = a.cleared.with(s)
		}
		if mode&unix.FALLOC_FL_KEEP_SIZE == 0 {
			a.resized = max(a.resized, s.end)
		}
		if size := stampOf(n.fd).size; size != n.stamp.size || mode&clearingModes != 0 && s.off < size {
			d.noteResize(n, size)
		}
		if mode&clearingModes != 0 {
			n.holes.add(span{roundUp(s.off), roundDown(s.end)})
		}
		if mode&unix.FALLOC_FL_PUNCH_HOLE != 0 {
			d.setReservation(n, d.reservation(n).without(span{roundUp(s.off), roundDown(s.end)}))
		} else {
			d.setReservation(n, d.reservation(n).with(span{roundDown(s.off), roundUp(s.end)}))
		}
		return nil
	})
}

// syncData makes a file's data durable, except for lost blocks.
func (d *Disk) syncData(n *inode) {
	n.mu.Lock()
	defer n.mu.Unlock()
	a := &n.data
	n.blank = false
	if !a.dirty {
		return
	}
	a.dirty, a.cleared = false, nil
	for i := range a.blocks {
		d.syncBlock(n, i)
	}
	d.complete(n)
	if len(a.blocks) == 0 {
		d.clean(n)
	}
}

func (d *Disk) syncBlock(n *inode, i int64) {
	if b, ok := n.data.blocks[i]; ok && !b.lost {
		n.layout = max(n.layout, b.needs)
		d.undo.release(b.old)
		delete(n.data.blocks, i)
	}
}

// syncSpan makes the blocks of a synchronous write or of an msync durable, with the metadata that it
// takes to read them. Other writes to the file stay unsynced.
func (d *Disk) syncSpan(n *inode, s span) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	a := &n.data
	if !a.dirty {
		return nil
	}
	for i := range s.blocks() {
		d.syncBlock(n, i)
	}
	if err := d.syncCleared(n); err != nil {
		return err
	}
	a.resized = max(a.resized, min(roundUp(s.end), n.stamp.size))
	a.size, a.reserved = a.resized, d.reservation(n)
	a.history.first = 0
	d.complete(n)
	if len(a.blocks) == 0 && a.size == n.stamp.size {
		d.clean(n)
	}
	return nil
}

// syncCleared makes truncations and punched holes durable.
func (d *Disk) syncCleared(n *inode) error {
	a := &n.data
	if a.cleared == nil {
		return nil
	}
	var old [blockSize]byte
	for i, b := range a.blocks {
		if !b.written && !b.lost {
			d.syncBlock(n, i)
			continue
		}
		if err := d.undo.get(b.old, &old); err != nil {
			return err
		}
		for _, s := range a.cleared {
			if from, to := max(s.off-i*blockSize, 0), min(s.end-i*blockSize, blockSize); from < to {
				clear(old[from:to])
			}
		}
		cleared, err := d.undo.put(&old)
		if err != nil {
			return err
		}
		d.undo.release(b.old)
		b.old = cleared
		a.blocks[i] = b
	}
	a.cleared = nil
	return nil
}

// complete records that a power failure can no longer tear a write to the file.
func (d *Disk) complete(n *inode) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.last.n == n {
		d.last.n = nil
	}
}

// clean discards a file's undo information. n.mu is held.
func (d *Disk) clean(n *inode) {
	for _, b := range n.data.blocks {
		d.undo.release(b.old)
	}
	n.data = data{}
	d.complete(n)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.dirty[n] {
		delete(d.dirty, n)
		d.drop(n, 1)
	}
}

// wholeFile is the span of fsync.
var wholeFile = span{0, math.MaxInt64}

// failSync records a failed sync: the unsynced changes in its span are lost.
func (d *Disk) failSync(n *inode, s span) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i, b := range n.data.blocks {
		if s.off < (i+1)*blockSize && i*blockSize < s.end {
			b.lost = true
			n.data.blocks[i] = b
		}
	}
	d.complete(n)
}

// A lastWrite is the most recent write, which a power failure may tear.
type lastWrite struct {
	n        *inode // nil if there is no such write, or if it was synced
	off, end int64
}

// wrote records the last write. The kernel may split one write into pieces at page boundaries.
func (d *Disk) wrote(w lastWrite) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.powerless {
		return
	}
	if last := d.last; last.n == w.n && last.end == w.off && last.end%blockSize == 0 && w.end-last.off <= maxWrite {
		w.off = last.off
	}
	d.last = w
}

// tear returns the offset up to which the last write reaches the disk: a random number of whole
// sectors.
func (w lastWrite) tear(r *rand.Rand) (end int64) {
	first, last := w.off/sectorSize, w.end/sectorSize
	end = (first + r.Int64N(last-first+1)) * sectorSize
	return max(w.off, end)
}

// revert restores a file's durable contents, and returns the number of bytes lost. It keeps the
// part of the torn write w that lies before the offset torn.
func (d *Disk) revert(n *inode, w lastWrite, torn int64) (lost int64, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	a := &n.data
	fd, err := n.forceOpen()
	if err != nil {
		return 0, err
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return 0, err
	}
	size := st.Size
	n.holes = nil
	if a.dirty {
		size = a.size
		d.setReservation(n, a.reserved)
	}
	var piece []byte
	if w.n == n && a.dirty && w.off <= a.size && torn > w.off {
		piece = make([]byte, torn-w.off)
		k, err := pread(fd, piece, w.off)
		if err != nil {
			return 0, err
		}
		piece = piece[:k]
	}
	if size != st.Size {
		if err := unix.Ftruncate(fd, size); err != nil {
			return 0, err
		}
	}
	var old [blockSize]byte
	for i, b := range a.blocks {
		start := i * blockSize
		end := size
		if b.written {
			end = max(size, st.Size)
		}
		lost += max(0, min(blockSize, end-start)-int64(b.intact))
		if start >= size || b.kept || b.hole && unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, start, blockSize) == nil {
			continue
		}
		if err := d.undo.get(b.old, &old); err != nil {
			return 0, err
		}
		if err := pwrite(fd, old[:min(blockSize, size-start)], start); err != nil {
			return 0, err
		}
	}
	if len(piece) > 0 {
		lost = max(0, lost-int64(len(piece)))
		if err := pwrite(fd, piece, w.off); err != nil {
			return 0, err
		}
	}
	return lost, nil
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
