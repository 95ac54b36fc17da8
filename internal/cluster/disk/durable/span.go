package durable

import (
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
)

// Sizes in bytes.
const (
	BlockSize  = 4096    // the unit in which the kernel writes back a file: a page
	SectorSize = 512     // the unit that a disk writes atomically
	MaxWrite   = 1 << 20 // the most that reaches a disk as one write
)

// A Span is the byte range [Off, End) of a file.
type Span struct{ Off, End int64 }

// blocks yields the numbers of the blocks that the span overlaps.
func (s Span) blocks() iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for i := s.Off / BlockSize; s.Off < s.End && i*BlockSize < s.End && yield(i); i++ {
		}
	}
}

// RoundUp returns the first boundary of blocks at or after an offset.
func RoundUp(off int64) int64 { return RoundDown(off + BlockSize - 1) }

// RoundDown returns the start of the block that has an offset.
func RoundDown(off int64) int64 { return off / BlockSize * BlockSize }

// WholeFile is the span of fsync.
var WholeFile = Span{0, math.MaxInt64}

// Then returns the write that a power failure can tear after s and next, which are writes to one file. The kernel may split one
// write into pieces at page boundaries.
func (s Span) Then(next Span) Span {
	if s.End == next.Off && s.End%BlockSize == 0 && next.End-s.Off <= MaxWrite {
		next.Off = s.Off
	}
	return next
}

// Tear returns the part of a write that reaches the disk in a power failure: a random number of whole sectors.
func (s Span) Tear(seed uint64) Span {
	first, last := s.Off/SectorSize, s.End/SectorSize
	end := (first + rand.New(rand.NewPCG(seed, 0)).Int64N(last-first+1)) * SectorSize
	return Span{s.Off, max(s.Off, end)}
}

// Spans is an immutable set of bytes. Its elements neither overlap nor touch.
type Spans []Span

func (all Spans) with(s Span) (union Spans) {
	for _, t := range all {
		if t.End < s.Off || s.End < t.Off {
			union = append(union, t)
		} else {
			s = Span{min(s.Off, t.Off), max(s.End, t.End)}
		}
	}
	return append(union, s)
}

func (all Spans) without(s Span) (rest Spans) {
	if s.Off >= s.End {
		return all
	}
	for _, t := range all {
		if t.Off < s.Off {
			rest = append(rest, Span{t.Off, min(t.End, s.Off)})
		}
		if s.End < t.End {
			rest = append(rest, Span{max(t.Off, s.End), t.End})
		}
	}
	return rest
}

func (all Spans) cover(s Span) bool {
	return slices.ContainsFunc(all, func(t Span) bool { return t.Off <= s.Off && s.End <= t.End })
}

// A holeSet is the parts of a file that have never been written, in ascending order. The first
// write to such a block needs the journal, even if fallocate has reserved it. SEEK_DATA cannot find
// these holes: it counts reserved blocks as data once they are cached. A hole that is not in the
// set only makes a sync commit less.
type holeSet []Span

func (h *holeSet) add(s Span) {
	if s.Off < s.End {
		h.remove(s)
		*h = slices.Insert(*h, h.after(s.Off), s)
	}
}

// remove reports whether any of the span was in the set.
func (h *holeSet) remove(s Span) bool {
	i := h.after(s.Off)
	j := i
	for j < len(*h) && (*h)[j].Off < s.End {
		j++
	}
	if i < j {
		*h = slices.Replace(*h, i, j, Spans((*h)[i:j]).without(s)...)
	}
	return i < j
}

// after returns the index of the first hole that ends after an offset.
func (h holeSet) after(off int64) int {
	return sort.Search(len(h), func(i int) bool { return h[i].End > off })
}
