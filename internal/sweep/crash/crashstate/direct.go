package crashstate

import (
	"math"
	"slices"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
)

// directSyncs finds the directory changes that a store has synced itself, as opposed to changes that the journal committed along
// with something else. A change is synced directly by a sync of the whole disk, of a directory that it changed, or of the file
// that it named. The changes that it depends on are synced with it: earlier changes of the same names, and the creation of the
// parent directories. That is the rule byFile. Under byDirectory, a sync covers neither its file's name nor any parent's.
type directSyncs struct {
	changes []*change // in order
	pending []*change // the changes that no direct sync has covered yet
}

// A rule says which syncs count as direct.
type rule int

const (
	byFile      rule = iota
	byDirectory      // all that POSIX promises
	rules
)

func ruleOf(m Model) rule {
	if m == POSIX {
		return byDirectory
	}
	return byFile
}

// A change is an op on directory entries.
type change struct {
	step     int
	bindings []binding
	synced   int // the position from which it is synced directly
}

// A binding is the inode that a change puts into a slot; nil if the change empties the slot.
type binding struct {
	slot
	to *inode
}

type slot struct {
	dir  *inode
	name string
}

const never = math.MaxInt

func (d *directSyncs) add(step int, b binding) {
	if n := len(d.changes); n == 0 || d.changes[n-1].step != step {
		c := &change{step: step, synced: never}
		d.changes, d.pending = append(d.changes, c), append(d.pending, c)
	}
	c := d.changes[len(d.changes)-1]
	c.bindings = append(c.bindings, b)
}

// sync is called after a sync that has committed the journal up to the position committed.
func (d *directSyncs) sync(t *Timeline, r rule, s step, pos, committed int) {
	if r == byDirectory && s.inode != nil && s.inode.meta.last().Mode&fileop.TypeMask != fileop.TypeDir {
		return // without a pass over all that is pending
	}
	slots, dirs := make(map[slot]bool), make(map[*inode]bool)
	need := func(dir *inode) {
		for ; dir != nil && !dirs[dir]; dir = dir.parent {
			dirs[dir] = true
		}
	}
	need(s.inode)
	for _, c := range slices.Backward(d.pending) {
		if c.step >= committed || s.Kind != fileop.SyncAll && !slices.ContainsFunc(c.bindings, func(b binding) bool {
			return b.dir == s.inode || slots[b.slot] || r == byFile && (b.to == s.inode || dirs[b.to] && t.steps[c.step].Kind == fileop.Create)
		}) {
			continue
		}
		c.synced = pos
		for _, b := range c.bindings {
			slots[b.slot] = true
			need(b.dir)
		}
	}
	d.pending = slices.DeleteFunc(d.pending, func(c *change) bool {
		if c.synced == never {
			return false
		}
		for _, b := range c.bindings {
			setEntry(&b.dir.direct[r], pos, b.name, b.to)
		}
		return true
	})
}

// missing returns the steps of the changes that are committed at a position, and not synced directly.
func (d *directSyncs) missing(pos, committed int) (steps []int) {
	for _, c := range d.changes {
		if c.step >= committed {
			break
		}
		if c.synced > pos {
			steps = append(steps, c.step)
		}
	}
	return steps
}
