package crashstate

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/cluster/disk/volume"
)

// Around describes the last n file operations and acknowledgements before a state's crash, and the file operation that would have
// come next ("" if none). Operations are numbered from 1. keys has the keys of all acknowledgements.
func (t *Timeline) Around(s State, n int, keys []string) (before []string, next string) {
	pos := t.points[s.Point-1].pos
	operations, acks := 0, 0
	for i, step := range t.steps {
		var line string
		switch {
		case step.Kind == fileop.Ack:
			line = fmt.Sprintf("      Ack %.60q", keys[acks])
			acks++
		case step.Kind > fileop.Ack:
			continue
		case step.Joined:
			line = "      " + step.text
		default:
			operations++
			if line = fmt.Sprintf("%4d  %s", operations, step.text); i >= pos {
				return before, line
			}
		}
		if i < pos {
			before = append(before[max(0, len(before)-n+1):], line)
		}
	}
	return before, ""
}

// Lost returns which effects of the operations before a state's crash the state lacks.
func (t *Timeline) Lost(s State) (lost volume.Lost) {
	tree, journal := t.tree(s)
	pos := t.points[s.Point-1].pos
	var undone []int
	if s.Model == Unrelated || s.Model == POSIX {
		undone = t.direct[ruleOf(s.Model)].missing(pos, journal)
	}
	for _, i := range append(undone, t.namesBetween(journal, pos)...) {
		lost.Names = append(lost.Names, t.steps[i].text)
	}
	for _, e := range tree {
		written := e.inode.versions.at(pos).current
		if !e.is(fileop.TypeRegular) || e.link != "" || e.content.equal(written) {
			continue
		}
		n := max(0, written.size-e.content.size)
		for _, number := range diff(e.content, written) {
			from, to := differing(e.content.block(number).bytes(), written.block(number).bytes())
			n += max(0, min(number*blockSize+to, e.content.size, written.size)-(number*blockSize+from))
		}
		if n > 0 && e.content.sum != written.sum {
			lost.Files = append(lost.Files, volume.LostFile{Name: e.path, Bytes: n})
		} else {
			lost.Names = append(lost.Names, "size of "+e.path)
		}
	}
	return lost
}

// differing returns the span in which two blocks differ. Both lack their trailing zeros.
func differing(a, b []byte) (from, to int64) {
	var x, y [blockSize]byte
	copy(x[:], a)
	copy(y[:], b)
	for to = blockSize; to > 0 && x[to-1] == y[to-1]; {
		to--
	}
	for from < to && x[from] == y[from] {
		from++
	}
	return from, to
}

// Tear says where the write of a state was torn; "" if none was.
func (t *Timeline) Tear(s State) string {
	if s.Model != Torn && s.Model != Subsector {
		return ""
	}
	start, at, end := t.steps[t.firstPiece(s.tear.step)].Off, t.steps[s.tear.step].Off+s.tear.keep, t.steps[t.points[s.Point-1].pos-1].end()
	return fmt.Sprintf("the write is torn at offset %d, after %d of its %d bytes", at, at-start, end-start)
}

// Late reports whether stores to mapped pages may have come before a state's crash and reached the record after it. Lost cannot
// see such stores.
func (t *Timeline) Late(s State) bool { return t.points[s.Point-1].late }

// Mentions reports whether a file or a symbolic link contains a text within one block.
func (tree Tree) Mentions(text string) bool {
	return slices.ContainsFunc(tree, func(e entry) bool {
		for _, b := range e.content.blocks(0) {
			if bytes.Contains(b.data, []byte(text)) {
				return true
			}
		}
		return bytes.Contains([]byte(e.inode.target), []byte(text))
	})
}
