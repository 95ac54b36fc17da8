package durable

import (
	"cmp"
	"hash/crc32"
	"maps"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/distkit/dist/internal/text/plural"
)

// Before the power fails, ext4 (data=ordered) may have written more than was synced. Its journal
// commits changes of names and of sizes in order, so a crash cuts them at one point. An append, or a
// write into a hole, needs the journal, too, and can survive only if it came before that point.
// Overwritten blocks reach the disk in any order. The model is that of Pillai et al., "All File
// Systems Are Not Created Equal", 2014.
//
// A reordering picks such a state and makes it durable. The usual rollback then undoes the rest.

// A Tick is a position in the journal, from 1. Data has the tick of the last entry before it.
type Tick int64

// A history records the changes to a dirty file's size since its last sync.
type history struct {
	first, last Tick  // the ticks of the first and last truncation, extension or punched hole; 0 if there is none
	size        int64 // the size after the last such change
	appends     []appended
}

// An appended is a write that has made its file longer.
type appended struct {
	Span
	at Tick
}

// exactAppends is how many appends to a file are recorded individually. Later appends are merged by
// block.
const exactAppends = 1024

func (h *history) append(s Span, at Tick) {
	if n := len(h.appends); n >= exactAppends && h.appends[n-1].End == s.Off && RoundDown(h.appends[n-1].Off) == RoundDown(s.Off) {
		h.appends[n-1] = appended{Span{h.appends[n-1].Off, s.End}, at}
		return
	}
	h.appends = append(h.appends, appended{s, at})
}

// resize records a journal entry that leaves the file with the given size.
func (h *history) resize(size int64, at Tick) {
	*h = history{first: cmp.Or(h.first, at), last: at, size: size}
}

// A share is how much of its unsynced data a file keeps.
type share int

const (
	keepsNone share = iota
	keepsAll
	keepsSome
)

// A Reordering holds the random choices of one power failure.
type Reordering struct {
	seed   uint64
	Cut    Tick    // the first entry of the journal that is lost
	shares []share // each file picks one of these shares at random
}

// journalEnd is the cut that loses no entry.
const journalEnd Tick = math.MaxInt64

// NewReordering returns the reordering of a disk whose journal is durable through committed. names has the ticks of its later
// changes of names, and files its files with unsynced data.
func NewReordering(seed uint64, committed Tick, names []Tick, files []*File) *Reordering {
	cuts := cuts(committed, names, files)
	r := rand.New(rand.NewPCG(seed, 1))
	o := &Reordering{seed, journalEnd, []share{keepsNone, keepsAll, keepsSome, keepsSome}}
	switch r.IntN(6) {
	case 0, 1: // all names and no data: the old file is gone, and the new one is empty
		o.shares = []share{keepsNone}
	case 2:
	default:
		o.Cut = cuts[r.IntN(len(cuts))]
	}
	return o
}

// cuts returns the ticks at which a power failure can cut off the journal.
func cuts(committed Tick, names []Tick, files []*File) []Tick {
	// Only the durable and the current contents of a file are known, so no cut lies within a series of
	// truncations, whose intermediate contents are gone.
	type interval struct{ first, last Tick }
	var intervals []interval
	cuts := append([]Tick{journalEnd}, names...)
	for _, f := range files {
		if h := f.history; f.dirty && h.first != 0 {
			intervals, cuts = append(intervals, interval{h.first, h.last}), append(cuts, h.first)
		}
	}
	slices.Sort(cuts)
	slices.SortFunc(intervals, func(a, b interval) int { return cmp.Compare(a.first, b.first) })
	past := committed
	return slices.DeleteFunc(slices.Compact(cuts), func(cut Tick) bool {
		for ; len(intervals) > 0 && intervals[0].first < cut; intervals = intervals[1:] {
			past = max(past, intervals[0].last)
		}
		return cut <= past
	})
}

// KeepSome makes some of a file's unsynced changes durable, and returns a description of them,
// or "" if there are none.
func (f *File) KeepSome(m Medium, name string, o *Reordering) (string, error) {
	a, h := &f.data, f.history
	if !a.dirty || h.first >= o.Cut {
		return "", nil
	}
	if h.first != 0 {
		if err := f.syncCleared(m); err != nil {
			return "", err
		}
		a.size, a.reserved = h.size, m.Reservation()
	}
	// Seed by file name, so that the result does not depend on the order in which files are visited.
	r := rand.New(rand.NewPCG(o.seed, 2+uint64(crc32.ChecksumIEEE([]byte(name)))))
	share, base := o.shares[r.IntN(len(o.shares))], a.size
	if sizes := a.sizes(o.Cut); share == keepsAll {
		a.size = sizes[len(sizes)-1]
	} else if share == keepsSome {
		a.size = sizes[r.IntN(len(sizes))]
	}
	var bytes int64
	for _, i := range slices.Sorted(maps.Keys(a.blocks)) {
		b, start := a.blocks[i], i*BlockSize
		inPlace := b.old != 0 && h.first == 0
		if share == keepsNone || start >= a.size || b.lost || !inPlace && b.since >= o.Cut {
			continue
		}
		if isAppend := a.size > base && start+BlockSize > base; isAppend || share == keepsAll || r.IntN(2) == 0 {
			length := int32(min(BlockSize, a.size-start))
			bytes += int64(max(0, length-b.intact))
			b.kept, b.intact = true, length
			a.blocks[i] = b
		}
	}
	switch {
	case bytes > 0:
		return plural.Of(int(bytes), "byte") + " of " + name, nil
	case h.first != 0:
		return "size of " + name, nil
	}
	return "", nil
}

// sizes returns the sizes that a file can have after its appends before a cut, in ascending order:
// ext4 records the end of a write, or of a page that it has written back.
func (a *data) sizes(cut Tick) []int64 {
	sizes := []int64{a.size}
	for _, w := range a.history.appends {
		if w.at >= cut {
			break
		}
		for i := range (Span{max(w.Off, a.size), w.End}).blocks() {
			if a.blocks[i].lost {
				return sizes
			}
			sizes = append(sizes, min(w.End, (i+1)*BlockSize))
		}
	}
	return sizes
}
