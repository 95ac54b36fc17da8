package crashstate

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strings"

	namer "github.com/distkit/dist/internal/fault/point"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
)

// This file says which states and recoveries are alike, so that a sweep can try one of each kind first.

// Kind is equal for the states of one model after the same kind of file operation.
func (t *Timeline) Kind(s State) string {
	for _, step := range slices.Backward(t.steps[:t.points[s.Point-1].pos]) {
		if step.IsOperation() {
			return s.Model.String() + " " + step.Point
		}
	}
	return s.Model.String()
}

// Sequence is equal for records with the same operations in the same order, apart from numbers in names, sizes, and how often
// a loop runs. It also says whether they begin with unsynced data, and which files end with dropped data.
func (t *Timeline) Sequence() uint64 {
	const rounds = 3
	var h maphash.Hash
	h.SetSeed(hashSeed)
	fmt.Fprint(&h, t.unsynced(0), t.Dropped())
	counts := make(map[string]int)
	for _, s := range t.steps {
		if counts[s.Point]++; s.Kind < fileop.Ack && counts[s.Point] <= rounds {
			fmt.Fprintln(&h, s.Kind, s.Point, s.Size == 0)
		}
	}
	return h.Sum64()
}

// Changes says what has happened to each kind of file between two trees. It is a cheap sign of which recovery has run.
func Changes(before, after Tree) string {
	old := make(map[string]content)
	for _, e := range before {
		old[e.path] = e.content
	}
	var changes []string
	for _, e := range after {
		was, existed := old[e.path]
		delete(old, e.path)
		var change string
		switch {
		case !existed:
			change = "created"
		case !e.is(fileop.TypeRegular) || e.link != "" || was.equal(e.content) && was.time == e.content.time:
			continue
		case was.equal(e.content):
			change = "touched"
		case e.content.size < was.size:
			change = "shrunk"
		case e.content.truncate(was.size).equal(was):
			change = "extended"
		default:
			change = "overwritten"
		}
		changes = append(changes, change+" "+namer.Pattern(e.path))
	}
	for path := range old {
		changes = append(changes, "removed "+namer.Pattern(path))
	}
	slices.Sort(changes)
	return strings.Join(slices.Compact(changes), ", ")
}
