package crashstate

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
)

// A Model says what survives a crash. The later ones assume more about the disk.
type Model int

// The models.
const (
	Kill      Model = iota // everything
	Power                  // only what is durable
	Names                  // all changes of names, and only durable data
	Torn                   // everything but the last sectors of the last write
	Reorder                // a seeded random choice of what ext4 could have written meanwhile
	Unrelated              // like Power, without the names that only an unrelated sync has made durable
	POSIX                  // like Power, with only the names whose own directory was synced
	Subsector              // like Torn, for an append that ends within a sector
	Recovery               // any of these, and another crash while the store recovers
	Models                 // how many there are
)

func (m Model) String() string {
	return [...]string{"kill", "power", "names", "torn", "reorder", "unrelated", "posix", "subsector", "recovery"}[m]
}

// Explain describes the model's crash in words.
func (m Model) Explain() string {
	return [...]string{
		"the process is killed, and everything it wrote survives",
		"a power failure that loses everything unsynced",
		"a power failure that keeps all directory entries but no unsynced data",
		"a power failure that tears the last write at a sector boundary",
		"a power failure that keeps some of the unsynced directory changes and data",
		"a power failure on a file system where a sync does not persist the directory entries of other files",
		"a power failure on a file system where the sync of a file does not persist its name",
		"a power failure that tears the last append, as it could if a sector boundary fell there",
		"a crash during the recovery from another",
	}[m]
}

// A Crash is a model at a point. Points count from 1: there is one before each file operation, one
// after each acknowledgement, and one at the end.
type Crash struct {
	Point int
	Model Model
}

// A State is a directory that crashes leave after some acknowledgements.
type State struct {
	Crash           // the element of Crashes with the lowest model
	Acks    int     // the acknowledgements before it
	Crashes []Crash // all crashes that leave this directory after that many acknowledgements, one for each point

	fresh bool // no crash left this directory before the last acknowledgement

	tear tear   // for Torn and Subsector
	seed uint64 // for Reorder; 0: everything survives

	writtenBack bool // for Reorder: everything survives that a failed sync has not dropped
}

// A tear is where a write ends early.
type tear struct {
	step int
	keep int64 // how many bytes of its data survive
}

const (
	reorders = 4  // the number of new states to draw at each point
	draws    = 32 // the maximum number of attempts to find them
)

// Points returns the number of crash points.
func (t *Timeline) Points() int { return len(t.points) }

// OperationsAfterAck returns the number of file operations that follow the first acknowledgement. Removals after the last do not
// count, since that is how many stores release their lock.
func (t *Timeline) OperationsAfterAck() (n int) {
	for i := 1; i < len(t.points)-1; i++ { // the last point is the end
		p := t.points[i]
		unlocks := p.acks == t.Acks && p.pos < len(t.steps) && t.steps[p.pos].Kind == fileop.Remove
		if p.acks > 0 && p.acks == t.points[i-1].acks && !unlocks {
			n++
		}
	}
	return n
}

// Final returns the state at the end, with nothing lost.
func (t *Timeline) Final() State {
	c := Crash{len(t.points), Kill}
	return State{Crash: c, Acks: t.Acks, Crashes: []Crash{c}}
}

// States returns the distinct states of all points. The first has the directory of Final, and the others follow by model and then
// by point. It fails only if ctx ends.
//
// A directory that recurs after more acknowledgements counts as another state. The state with the most acknowledgements is not
// always the strictest: a file that a bug has emptied is fine once the workload has deleted its keys.
func (t *Timeline) States(ctx context.Context, seed uint64) ([]State, error) {
	var states []State
	type key struct {
		dir  uint64
		acks int
	}
	known := make(map[key]int)
	// add reports whether the state is new.
	add := func(s State) bool {
		k := key{t.Tree(s).Hash(), s.Acks}
		i, ok := known[k]
		if !ok {
			before, seen := known[key{k.dir, k.acks - 1}]
			if seen && states[before].fresh && t.points[s.Point-2].acks < s.Acks {
				// The write that produced the directory is now acknowledged, so the new state is stricter and replaces the old.
				i, states[before] = before, s
			} else {
				s.fresh = !seen
				i, states = len(states), append(states, s)
			}
			known[k] = i
		}
		old := &states[i]
		if n := len(old.Crashes); n == 0 || old.Crashes[n-1].Point != s.Point {
			old.Crashes = append(old.Crashes, s.Crash)
		} else {
			old.Crashes[n-1].Model = min(old.Crashes[n-1].Model, s.Model)
		}
		if s.Model < old.Model {
			old.Crash, old.tear, old.seed = s.Crash, s.tear, s.seed
		}
		return !ok
	}
	for i, p := range t.points {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		state := func(m Model) State { return State{Crash: Crash{i + 1, m}, Acks: p.acks} }
		if p.late {
			add(state(Reorder)) // a power failure can leave exactly what the record has, but a kill cannot
		} else {
			add(state(Kill))
		}
		add(state(Power))
		add(state(Names))
		if !t.unsynced(p.pos) {
			continue
		}
		r := rand.New(rand.NewPCG(seed, uint64(i)))
		for _, at := range t.tears(p.pos, r) {
			s := state(Torn)
			s.tear = at
			add(s)
		}
		for try, found := 0, 0; try < draws && found < reorders; try++ {
			s := state(Reorder)
			if s.seed = r.Uint64() | 1; add(s) {
				found++
			}
		}
	}
	// The Unrelated states come last, so that they never replace a state that ext4 can leave.
	for i, p := range t.points {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if len(t.direct[byFile].missing(p.pos, t.commits.at(p.pos))) == 0 {
			continue
		}
		s := State{Crash: Crash{i + 1, Unrelated}, Acks: p.acks}
		k := key{t.Tree(s).Hash(), s.Acks}
		j, ok := known[k]
		if !ok {
			j, known[k], states = len(states), len(states), append(states, s)
		}
		if states[j].Model == Unrelated {
			states[j].Crashes = append(states[j].Crashes, s.Crash)
		}
	}
	final := known[key{t.Tree(t.Final()).Hash(), t.Acks}]
	states[0], states[final] = states[final], states[0]
	for i := range states {
		// Random reordering rediscovers, at other points, states that a simpler model has found.
		if s := &states[i]; s.Model != Reorder {
			s.Crashes = slices.DeleteFunc(s.Crashes, func(c Crash) bool { return c.Model == Reorder })
		}
	}
	slices.SortStableFunc(states[1:], func(a, b State) int { return cmp.Or(cmp.Compare(a.Model, b.Model), cmp.Compare(a.Point, b.Point)) })
	return states, nil
}

// TornAtCreation reports whether a state has only a part of the first writes to an empty directory,
// before anything was synced or acknowledged.
func (t *Timeline) TornAtCreation(s State) bool {
	return (s.Model == Torn || s.Model == Reorder || s.Model == Subsector) && t.HasNoData(s) && t.commits.index(t.points[s.Point-1].pos) == 0
}

// HasNoData reports whether the directory was empty at first, and nothing has been acknowledged before a state.
func (t *Timeline) HasNoData(s State) bool { return s.Acks == 0 && len(t.root.entries.at(0)) == 0 }

// tears returns where to tear the write just before a position, if there is one: at its first sector boundary, at its last, and
// at a random one.
func (t *Timeline) tears(pos int, r *rand.Rand) (all []tear) {
	if pos == 0 || t.steps[pos-1].Kind != fileop.Write {
		return nil
	}
	from := t.firstPiece(pos - 1)
	first, n := boundaries(t.steps[from].Off, t.steps[pos-1].end())
	if n == 0 {
		return nil
	}
	for _, sector := range []int64{0, n - 1, r.Int64N(n)} {
		all = append(all, t.tearAt(from, first+sector*sectorSize))
	}
	return all
}

// end returns the offset after a write.
func (s step) end() int64 { return s.Off + int64(len(s.Data)) }

// firstPiece returns the step with which the write of a step begins.
func (t *Timeline) firstPiece(i int) int {
	for ; i > 0 && t.steps[i].Joined; i-- {
		if s, before := t.steps[i], t.steps[i-1]; before.Kind != fileop.Write || before.inode != s.inode || before.end() != s.Off {
			break
		}
	}
	return i
}

// tearAt returns the tear at an offset of the file, for the write that begins with a step.
func (t *Timeline) tearAt(i int, off int64) tear {
	for t.steps[i].end() < off {
		i++
	}
	return tear{i, off - t.steps[i].Off}
}

// namesBetween returns the indexes of the changes of names from one position up to another.
func (t *Timeline) namesBetween(from, to int) []int {
	i, _ := slices.BinarySearch(t.names, from)
	j, _ := slices.BinarySearch(t.names, to)
	return t.names[i:j]
}

// unsynced reports whether anything is unsynced at a position, so that a power failure has several possible results.
func (t *Timeline) unsynced(pos int) bool {
	dirty := len(t.namesBetween(t.commits.at(pos), pos)) > 0
	t.build(pos, func(n *inode) content {
		i := n.versions.index(pos)
		v := n.versions[i].value
		dirty = dirty || v.synced != i || !v.current.equal(v.durable)
		return v.current
	})
	return dirty
}

// Tree builds the directory of a state.
func (t *Timeline) Tree(s State) Tree {
	tree, _ := t.tree(s)
	return tree
}

// tree is like Tree, and also returns the position up to which changes of names have survived.
func (t *Timeline) tree(s State) (_ Tree, journal int) {
	pos := t.points[s.Point-1].pos
	journal = pos
	data := func(n *inode) content { return n.versions.at(pos).current }
	durable := func(n *inode) content { return n.versions.at(pos).durable }
	switch {
	case s.Model == Unrelated, s.Model == POSIX:
		journal = t.commits.at(pos)
		return t.buildFrom(journal, func(dir *inode) []*dirent { return dir.direct[ruleOf(s.Model)].at(pos) }, durable), journal
	case s.Model == Power:
		journal, data = t.commits.at(pos), durable
	case s.Model == Names:
		data = durable
	case s.Model == Torn, s.Model == Subsector:
		w, others := t.steps[s.tear.step], data
		data = func(n *inode) content {
			if n != w.inode {
				return others(n)
			}
			return n.versions.at(s.tear.step).current.write(w.Off, w.Data[:s.tear.keep])
		}
	case s.writtenBack:
		data = func(n *inode) content {
			v := n.versions.at(pos)
			return v.current.with(v.dropped).truncate(v.current.size)
		}
	case s.seed != 0:
		r := rand.New(rand.NewPCG(s.seed, 0))
		pending := t.namesBetween(t.commits.at(pos), pos)
		if kept := between(r, 0, len(pending)); kept < len(pending) {
			journal = pending[kept]
		}
		data = func(n *inode) content { return n.reorder(pos, journal, r) }
	}
	return t.build(journal, data), journal
}
