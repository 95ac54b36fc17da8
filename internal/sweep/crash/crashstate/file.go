package crashstate

import (
	"math"
	"math/rand/v2"
	"slices"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
)

// A file holds all versions of a regular file's data.
type file struct {
	versions history[version]
	resizes  []resize // ascending
	presized int      // the position from which the file has its first size, if that size is journaled like a change of names

	offsets int64 // has each bit that is set in the start or the end of any write
}

// A version is a file after an op.
type version struct {
	current, durable content
	synced           int // the index of the version that the last sync made
	// dropped has what the disk holds of the blocks that a failed sync has marked clean. Versions share it.
	dropped patch
}

// A resize is a Truncate or an Allocate. These ops are journaled, so they are never reordered.
type resize struct {
	version int
	op      *fileop.Op
}

func (r resize) apply(c content) content {
	if r.op.Kind == fileop.Truncate {
		return c.truncate(r.op.Size)
	}
	c.size = max(c.size, r.op.Size)
	return c.zero(r.op.Off, r.op.Off+r.op.Len)
}

// keeps returns the offset below which the resize leaves the data unchanged.
func (r resize) keeps() int64 {
	switch {
	case r.op.Kind == fileop.Truncate:
		return r.op.Size
	case r.op.Len > 0:
		return r.op.Off
	}
	return math.MaxInt64
}

// resizesAfter returns the resizes that created a version after the given index.
func (f *file) resizesAfter(version int) []resize {
	i, _ := slices.BinarySearchFunc(f.resizes, version+1, func(r resize, v int) int { return r.version - v })
	return f.resizes[i:]
}

// apply adds the version that an op leaves, which is visible from pos on. At position 0, the
// snapshot, everything is durable.
func (f *file) apply(pos int, op *fileop.Op) {
	v, next := f.versions.last(), len(f.versions)
	durable := pos == 0
	switch op.Kind {
	case fileop.Write:
		v.current = v.current.write(op.Off, op.Data)
		if end := op.Off + int64(len(op.Data)); pos > 0 {
			f.offsets |= op.Off | end
			v.dirty(op.Off, end)
		}
	case fileop.Truncate, fileop.Allocate:
		if op.Kind == fileop.Truncate && op.Size == v.current.size {
			return
		}
		r := resize{next, op}
		if op.Kind == fileop.Truncate {
			v.dirty(op.Size, v.current.size)
		} else {
			v.dirty(op.Off, op.Off+op.Len)
		}
		v.current = r.apply(v.current)
		if durable = durable || op.Presized; !durable {
			f.resizes = append(f.resizes, r)
		}
	case fileop.Sync:
		if durable = op.Len == 0; !durable {
			v.durable, v.synced = f.syncSpan(v, op.Off, op.Off+op.Len), next
		}
	}
	if op.Kind != fileop.Sync {
		v.current.time = op.Time
	}
	if durable {
		v.durable, v.synced = v.current, next
	}
	if op.Kind == fileop.Sync {
		v.durable = v.durable.with(v.dropped).truncate(v.durable.size)
	}
	if pos == 0 {
		v.synced = 0
	}
	f.versions.set(pos, v)
}

// failSync drops the unsynced blocks in the span of a sync, as Linux does: they can still be read, but no later sync writes them
// (Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020).
func (f *file) failSync(pos int, op *fileop.Op) {
	v := f.versions.last()
	onDisk := v.durable
	for _, r := range f.resizesAfter(v.synced) {
		onDisk = r.apply(onDisk)
	}
	before := v.dropped
	v.dropped = nil
	for _, number := range diff(v.current, onDisk) {
		already := slices.ContainsFunc(before, func(r replacement) bool { return r.number == number })
		if already || op.Len == 0 || overlaps(number, op.Off, op.Off+op.Len) {
			v.dropped = append(v.dropped, replacement{number, onDisk.block(number)})
		}
	}
	f.versions.set(pos, v)
}

// dirty notes a change of some bytes, after which their blocks are written whole again.
func (v *version) dirty(off, end int64) {
	v.dropped = slices.DeleteFunc(slices.Clone(v.dropped), func(r replacement) bool { return overlaps(r.number, off, end) })
}

func overlaps(block, off, end int64) bool {
	return max(off, block*blockSize) < min(end, (block+1)*blockSize)
}

// syncSpan returns what is durable after O_SYNC or msync: the blocks, the size that it takes to
// read them, and earlier resizes.
func (f *file) syncSpan(v version, off, end int64) content {
	c := v.durable
	for _, r := range f.resizesAfter(v.synced) {
		c = r.apply(c)
	}
	var p patch
	for number := off / blockSize; number*blockSize < end; number++ {
		p = append(p, replacement{number, v.current.block(number)})
		c.size = max(c.size, min((number+1)*blockSize, v.current.size))
	}
	c.time = v.current.time
	return c.with(p)
}

// reorder draws at random what a disk may hold of the file at a position. Appends and resizes go through the journal, so a prefix
// of them survives, and none at or after the position journal. Each overwritten block survives or not independently.
func (f *file) reorder(pos, journal int, r *rand.Rand) content {
	now := f.versions.index(pos)
	v := f.versions[now].value
	// The index before the last sync stands for the durable content. After fsync, that content equals the synced version.
	oldest := v.synced - 1
	if f.versions[v.synced].value.current.equal(v.durable) {
		oldest++
	}
	if oldest == now {
		return v.durable
	}
	at := func(i int) content {
		if i < v.synced {
			return v.durable
		}
		return f.versions[i].value.current
	}
	journaled := max(oldest, f.versions.index(journal))
	cut := between(r, oldest, journaled)
	newest := now
	if later := f.resizesAfter(max(cut, v.synced)); len(later) > 0 {
		newest = min(now, later[0].version-1)
	}
	old, fresh := between(r, oldest, cut), between(r, cut, newest)

	c := at(cut)
	size := c.size
	stable := at(old).size // below it, there have only been overwrites between old and cut
	appended := cut > v.synced
	for _, z := range f.resizesAfter(max(min(old, cut-1), v.synced)) {
		if z.version > cut {
			break
		}
		if z.version > old {
			stable = min(stable, z.keeps())
		}
		appended = appended && z.version != cut
	}
	if appended && r.IntN(2) == 0 {
		if first, n := boundaries(at(cut-1).size, size); n > 0 {
			size = first + r.Int64N(n)*sectorSize
		}
	}
	mix := func(other content, may func(number int64) bool) {
		var p patch
		for _, number := range diff(at(cut), other) {
			if may(number) && r.IntN(2) == 0 {
				p = append(p, replacement{number, other.block(number)})
			}
		}
		c = c.with(p)
	}
	mix(at(old), func(number int64) bool { return min((number+1)*blockSize, size) <= stable })
	// A write into a hole needs the journal, too. A block of zeros may be a hole.
	mix(at(fresh), func(number int64) bool { return fresh <= journaled || at(cut).block(number) != nil })
	return c.truncate(size)
}

// between draws a number from lo to hi. It favors the ends, which a uniform draw from a long range would rarely give.
func between(r *rand.Rand, lo, hi int) int {
	switch r.IntN(4) {
	case 0:
		return lo
	case 1:
		return hi
	}
	return lo + r.IntN(hi-lo+1)
}

// boundaries returns the first of the n sector boundaries strictly between two offsets.
func boundaries(off, end int64) (first, n int64) {
	first = (off/sectorSize + 1) * sectorSize
	return first, max(0, (end-1)/sectorSize-off/sectorSize)
}
