package crashstate

import (
	"slices"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
	namer "github.com/distkit/dist/internal/fault/point"
)

// This file helps to tell the damage of an injected error from that of the crash after it.

// Circumstances describe a state in terms that can be compared between records.
type Circumstances struct {
	lost    []string // the kinds of files and of changes of names that the crash has lost
	hasData bool
	atAck   bool // a crash right after an acknowledgement leaves the state
}

// Circumstances returns the circumstances of a state.
func (t *Timeline) Circumstances(s State) Circumstances {
	c := Circumstances{hasData: !t.HasNoData(s)}
	c.atAck = slices.ContainsFunc(s.Crashes, func(at Crash) bool {
		pos := t.points[at.Point-1].pos
		return pos > 0 && t.steps[pos-1].Kind == fileop.Ack
	})
	lost := t.Lost(s)
	for _, f := range lost.Files {
		c.lost = append(c.lost, namer.Pattern(f.Name))
	}
	for _, change := range lost.Names {
		c.lost = append(c.lost, namer.Pattern(change))
	}
	return c
}

// MayExplain reports whether the bug that makes a store fail under c could also make it fail under other.
func (c Circumstances) MayExplain(other Circumstances) bool {
	switch {
	case other.hasData && !c.hasData: // the bug may be confined to the store's creation
		return false
	case other.atAck && !c.atAck: // or to the middle of a write
		return false
	}
	// An error changes what is written later, so the losses need not be equal.
	return c.lost == nil || slices.ContainsFunc(c.lost, func(kind string) bool { return slices.Contains(other.lost, kind) })
}

// OnlyDropped returns two states at the point of s: one that has all that was written, and one that lacks only the pages which a
// failed sync has dropped. A power failure leaves the second once the kernel has written back the rest. ok is false if they are equal.
func (t *Timeline) OnlyDropped(s State) (whole, damaged State, ok bool) {
	whole = t.state(s.Point-1, Reorder)
	damaged = whole
	damaged.writtenBack = true
	return whole, damaged, t.Tree(whole).Hash() != t.Tree(damaged).Hash()
}
