// Package durable decides which of a file's data survives a power failure. The disks of real nodes and of simulated ones both
// use it, each through its own [Medium]. Package github.com/distkit/dist/internal/cluster/disk/fusefs describes the rules.
package durable

import (
	"cmp"
	"math"
	"sync"
)

// scratch has buffers for a block. Each append to a synced log needs one.
var scratch = sync.Pool{New: func() any { return new([BlockSize]byte) }}

// A Medium is the current state of one file, and the disk that it is on.
type Medium interface {
	// Size returns the size in bytes. It need not reflect a change that the same method of File has made.
	Size() int64
	Read(b []byte, off int64) (int, error) // until b is full, or the file ends
	Write(b []byte, off int64) error
	Truncate(size int64) error
	Allocate(mode uint32, s Span) error // as fallocate(2)
	// NextData returns the first offset at or after off that is not in a hole; false if there is none.
	NextData(off int64) (int64, bool)
	// Usage returns the present size, and how many bytes are allocated.
	Usage() (size, allocated int64)
	// Reservation returns what Reserve has set: the ranges that fallocate has reserved.
	Reservation() Spans
	Reserve(Spans)

	// Save stores the durable contents of an overwritten block, until Release.
	Save(*[BlockSize]byte) (Slot, error)
	Load(Slot, *[BlockSize]byte) error
	Release(Slot)

	Now() Tick      // returns the last entry of the journal
	NewEntry() Tick // adds an entry to the journal
	// SetUnsynced says whether a power failure has to call File.Revert.
	SetUnsynced(bool)
	// Wrote records the disk's last write, which a power failure may tear. After an empty span there is none.
	Wrote(Span)
	// Complete records that a power failure can no longer tear a write to this file.
	Complete()
}

// A Slot identifies a saved block. Slot 0 stands for a block of zeros.
type Slot int64

// The modes of fallocate(2).
const (
	KeepSize  = 0x01
	PunchHole = 0x02
	ZeroRange = 0x10

	Clearing = PunchHole | ZeroRange // those that change data
)

// A File tracks what is durable of one file. The zero File is entirely durable. It is not safe for concurrent use.
type File struct {
	Gone   bool // it has permanently lost its last name, so it needs no undo information
	Layout Tick // the last journal entry that any sync of the file must commit

	// Blank is set from a file's creation until it is changed or synced. A size that the file gets in
	// that time becomes durable like a name: stores such as Badger create a segment, size it and sync
	// only the directory, after which ext4 never leaves them an empty file.
	Blank bool

	holes holeSet
	data
}

// data is the undo information that restores a file's contents after a power failure.
type data struct {
	dirty    bool            // something has changed since the last sync
	size     int64           // the size at the last sync
	reserved Spans           // the reserved space at the last sync
	blocks   map[int64]block // the changed blocks, by number; holes that are still holes are omitted

	// These changes are in the journal, so they become durable when any part of the file is synced:
	resized int64 // the size without appends
	cleared Spans // truncated, punched or zeroed

	history history
}

// A block describes the durable contents of a block that has unsynced changes.
type block struct {
	old     Slot
	intact  int32 // bytes at its start that are durable, if it was only appended to
	hole    bool  // the block was a hole
	written bool  // the block was written, not just cleared
	// lost is set when a sync has failed. The kernel then marks the page clean, so the next sync
	// succeeds without writing it. Only a new write to the page clears lost.
	lost bool

	since Tick // the tick of the first write since the block was cleared; 0 if there is none
	needs Tick // the tick of the last write that filled a hole or extended the file; 0 if there is none
	kept  bool // a reordering has kept the block's current contents
}

// Dirty reports whether the file has changed since its last sync.
func (f *File) Dirty() bool { return f.dirty }

// markDirty must be called before any change to a file's data.
func (f *File) markDirty(m Medium) {
	f.Blank = false
	if f.dirty || f.Gone {
		return
	}
	f.dirty, f.size, f.resized, f.reserved = true, m.Size(), m.Size(), m.Reservation()
	f.history = history{}
	if f.blocks == nil { // otherwise it has lost blocks
		f.blocks = make(map[int64]block)
		m.SetUnsynced(true)
	}
}

// save records the durable contents of block i of a dirty file, before span s is written or
// cleared.
func (f *File) save(m Medium, i int64, s Span, write bool) error {
	if f.Gone {
		return nil
	}
	a, start := &f.data, i*BlockSize
	b, saved := a.blocks[i]
	if durable := min(BlockSize, a.size-start); !saved && durable > 0 {
		old := scratch.Get().(*[BlockSize]byte)
		defer scratch.Put(old)
		clear(old[:])
		_, err := m.Read(old[:durable], start)
		if err == nil {
			b.old, err = m.Save(old)
		}
		if err != nil {
			return err
		}
		b.intact = int32(durable)
		b.hole = b.old == 0 && NeedsSpace(m, Span{start, start + durable})
	}
	if s.Off < start+int64(b.intact) {
		b.intact = 0
	}
	b.lost, b.written = false, b.written || write
	if !write {
		b.since, b.needs = 0, 0
	} else {
		now := m.Now()
		b.since = cmp.Or(b.since, now)
		if f.holes.remove(Span{start, start + BlockSize}) || min(s.End, start+BlockSize) > m.Size() {
			b.needs = now
		}
	}
	a.blocks[i] = b
	return nil
}

// saveCleared saves the blocks of a span that is about to be cleared. It skips holes.
func (f *File) saveCleared(m Medium, s Span) error {
	for off, ok := m.NextData(s.Off); ok && off < s.End; off, ok = m.NextData(RoundUp(off + 1)) {
		if err := f.save(m, off/BlockSize, Span{off, s.End}, false); err != nil {
			return err
		}
	}
	return nil
}

// Write writes to the file.
func (f *File) Write(m Medium, b []byte, off int64) error {
	f.markDirty(m)
	s, size := Span{off, off + int64(len(b))}, m.Size()
	f.holes.add(Span{RoundUp(size), RoundDown(off)})
	for i := range s.blocks() {
		if err := f.save(m, i, s, true); err != nil {
			return err
		}
	}
	m.Wrote(s)
	if s.End > size && !f.Gone {
		f.history.append(Span{max(s.Off, size), s.End}, m.Now())
	}
	return m.Write(b, off)
}

// Truncate sets the size of the file.
func (f *File) Truncate(m Medium, size int64) error {
	cut := Span{size, m.Size()}
	if cut.Off == cut.End {
		return nil
	}
	f.markDirty(m)
	if err := f.saveCleared(m, cut); err != nil {
		return err
	}
	m.Wrote(Span{})
	if err := m.Truncate(size); err != nil {
		return err
	}
	f.resized = size
	f.noteResize(m, cut.End, size)
	if cut.Off < cut.End {
		f.cleared = f.cleared.with(cut)
		m.Reserve(m.Reservation().without(Span{size, math.MaxInt64}))
	}
	return nil
}

// Allocate is fallocate(2).
func (f *File) Allocate(m Medium, mode uint32, s Span) error {
	f.markDirty(m)
	clears, before := mode&Clearing != 0, m.Size()
	if clears {
		if err := f.saveCleared(m, s); err != nil {
			return err
		}
	}
	m.Wrote(Span{})
	if err := m.Allocate(mode, s); err != nil {
		return err
	}
	size := before
	if mode&KeepSize == 0 {
		f.resized, size = max(f.resized, s.End), max(size, s.End)
	}
	if size != before || clears && s.Off < size {
		f.noteResize(m, before, size)
	}
	if clears {
		f.cleared = f.cleared.with(s)
		f.holes.add(Span{RoundUp(s.Off), RoundDown(s.End)})
	}
	if mode&PunchHole != 0 {
		m.Reserve(m.Reservation().without(Span{RoundUp(s.Off), RoundDown(s.End)}))
	} else {
		m.Reserve(m.Reservation().with(Span{RoundDown(s.Off), RoundUp(s.End)}))
	}
	return nil
}

// noteResize adds a truncation or an fallocate to the journal.
func (f *File) noteResize(m Medium, before, size int64) {
	f.Layout = m.NewEntry()
	f.history.resize(size, f.Layout)
	f.holes.add(Span{RoundUp(before), RoundUp(size)})
}

// NeedsSpace reports whether writing to an open file needs new space: in a hole or past its end,
// unless that was reserved. The slack of the last block does not count as space, since no program
// can rely on it, and a short test of a full disk would see no error.
func NeedsSpace(m Medium, s Span) bool {
	size, allocated := m.Usage()
	reserved := m.Reservation()
	if s.End > size && !reserved.cover(Span{max(s.Off, size), s.End}) {
		return true
	}
	if reserved == nil && allocated >= size { // perhaps reserved from outside
		return false
	}
	for i := range s.blocks() {
		b := Span{i * BlockSize, (i + 1) * BlockSize}
		if reserved.cover(b) {
			continue
		}
		if next, ok := m.NextData(b.Off); !ok || next >= b.End {
			return true
		}
	}
	return false
}
