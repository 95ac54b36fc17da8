package crashstate

import (
	"math/rand/v2"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
	namer "github.com/distkit/dist/internal/fault/point"
)

// Doubtful returns states that ext4 on a real disk cannot leave after this record: those of Subsector, which other sizes of
// values would make possible, and those of POSIX. Some may equal each other, or a result of States.
func (t *Timeline) Doubtful(seed uint64) (states []State) {
	for i, p := range t.points {
		for _, at := range t.subsectorTears(p.pos, rand.New(rand.NewPCG(seed, uint64(i)))) {
			s := t.state(i, Subsector)
			s.tear = at
			states = append(states, s)
		}
		if p.pos > 0 && t.steps[p.pos-1].Kind >= fileop.Sync {
			states = append(states, t.state(i, POSIX))
		}
	}
	return states
}

// state returns the state of a model that has only one, at the point with an index.
func (t *Timeline) state(i int, m Model) State {
	c := Crash{i + 1, m}
	return State{Crash: c, Acks: t.points[i].acks, Crashes: []Crash{c}}
}

// header is about how many bytes of a record say how long it is.
const header = 32

// subsectorTears returns where to tear the write just before a position, if that is an append: near its start, in what may be
// its header, and near its end. A store that aligns its writes knows where no sector boundary can be, and so does one that
// writes at the start of a file.
func (t *Timeline) subsectorTears(pos int, r *rand.Rand) (all []tear) {
	if pos == 0 || t.steps[pos-1].Kind != fileop.Write || t.steps[pos-1].Mapped {
		return nil
	}
	from := t.firstPiece(pos - 1)
	w := t.steps[from]
	unit, size := w.inode.offsets&-w.inode.offsets, t.steps[pos-1].end()-w.Off
	if w.Off == 0 || unit >= min(size, sectorSize) || !w.inode.versions.at(from).current.isBlankFrom(w.Off) {
		return nil
	}
	within := unit * (1 + r.Int64N(max(1, min(size-unit, header)/unit)))
	for _, keep := range []int64{within, size - unit, unit} {
		all = append(all, t.tearAt(from, w.Off+keep))
	}
	return all
}

// isBlankFrom reports whether there are only zeros from an offset on, as in the rest of a preallocated file.
func (c content) isBlankFrom(off int64) bool {
	for number, b := range c.blocks(off / blockSize) {
		if number*blockSize+int64(len(b.data)) > off {
			return false
		}
	}
	return true
}

// HasRealTear reports whether States tears a write to the file in which s has a tear, or to one whose name differs only in numbers.
// A tear at the creation of a store does not count, since it may fail.
func (t *Timeline) HasRealTear(s State) bool {
	file := namer.Pattern(t.steps[s.tear.step].inode.path())
	for i, p := range t.points {
		if p.pos == 0 || t.steps[p.pos-1].Kind != fileop.Write || t.TornAtCreation(t.state(i, Torn)) {
			continue
		}
		last := t.steps[p.pos-1]
		if _, n := boundaries(t.steps[t.firstPiece(p.pos-1)].Off, last.end()); n > 0 && namer.Pattern(last.inode.path()) == file {
			return true
		}
	}
	return false
}
