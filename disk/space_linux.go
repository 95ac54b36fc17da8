package disk

import (
	"iter"
	"slices"

	"golang.org/x/sys/unix"
)

// A span is the byte range [off, end) of a file.
type span struct{ off, end int64 }

// blocks yields the numbers of the blocks that the span overlaps.
func (s span) blocks() iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for i := s.off / blockSize; s.off < s.end && i*blockSize < s.end && yield(i); i++ {
		}
	}
}

func roundUp(off int64) int64   { return roundDown(off + blockSize - 1) }
func roundDown(off int64) int64 { return off / blockSize * blockSize }

// spans is an immutable set of bytes. Its elements neither overlap nor touch.
type spans []span

func (all spans) with(s span) (union spans) {
	for _, t := range all {
		if t.end < s.off || s.end < t.off {
			union = append(union, t)
		} else {
			s = span{min(s.off, t.off), max(s.end, t.end)}
		}
	}
	return append(union, s)
}

func (all spans) without(s span) (rest spans) {
	if s.off >= s.end {
		return all
	}
	for _, t := range all {
		if t.off < s.off {
			rest = append(rest, span{t.off, min(t.end, s.off)})
		}
		if s.end < t.end {
			rest = append(rest, span{max(t.off, s.end), t.end})
		}
	}
	return rest
}

func (all spans) cover(s span) bool {
	return slices.ContainsFunc(all, func(t span) bool { return t.off <= s.off && s.end <= t.end })
}

// nextData returns the first offset at or after off that is not in a hole; false if there is none.
func nextData(fd int, off int64) (int64, bool) {
	next, err := unix.Seek(fd, off, unix.SEEK_DATA)
	if err != nil {
		return off, err != unix.ENXIO
	}
	return next, true
}

// reservation returns the ranges of a file that fallocate has reserved. They are tracked here
// because SEEK_DATA reports them as holes, and not every file system supports FIEMAP.
func (d *Disk) reservation(n *inode) spans {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.reserved[n.key]
}

func (d *Disk) setReservation(n *inode, s spans) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.reserved[n.key] = s; s == nil {
		delete(d.reserved, n.key)
	}
}

// needsSpace reports whether writing to an open file needs new space: in a hole or past its end,
// unless that was reserved. The slack of the last block does not count as space, since no program
// can rely on it, and a short test of a full disk would see no error.
func (d *Disk) needsSpace(n *inode, fd int, s span) bool {
	var st unix.Stat_t
	unix.Fstat(fd, &st)
	reserved := d.reservation(n)
	if s.end > st.Size && !reserved.cover(span{max(s.off, st.Size), s.end}) {
		return true
	}
	if reserved == nil && st.Blocks*sectorSize >= st.Size { // perhaps reserved from outside
		return false
	}
	for i := range s.blocks() {
		b := span{i * blockSize, (i + 1) * blockSize}
		if reserved.cover(b) {
			continue
		}
		if next, ok := nextData(fd, b.off); !ok || next >= b.end {
			return true
		}
	}
	return false
}
