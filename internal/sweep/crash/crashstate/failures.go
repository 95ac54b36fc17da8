package crashstate

import (
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
)

// A Target is a file operation, and a way for it to fail.
type Target struct {
	fileop.Failure
	// Kind is equal for targets that probably take the same path through the store.
	Kind string
}

// Targets returns each failure that can hit an operation of the record, in order.
func (t *Timeline) Targets(ways []fileop.Way) (all []Target) {
	passed := make(map[string]int)
	for i, s := range t.steps {
		if s.Point == "" {
			continue
		}
		// The next append rewrites only the last block that a failed sync has dropped.
		blocks := 0
		if s.Kind == fileop.Sync {
			v := s.inode.versions.at(i)
			blocks = min(len(diff(v.current, v.durable)), 2)
		}
		// A write may need space only from its second page on, and then fails there.
		later := i+1 < len(t.steps) && t.steps[i+1].Joined && !t.steps[i+1].Mapped && t.steps[i+1].Room
		for _, way := range ways {
			if way.Hits(s.Op) || way == fileop.Full && later {
				all = append(all, Target{fileop.Failure{Way: way, Point: fileop.HashOf(s.Point), Skip: passed[s.Point]}, fmt.Sprintln(way, s.Point, blocks)})
			}
		}
		passed[s.Point]++
	}
	return all
}

// Initial returns the directory before the first operation.
func (t *Timeline) Initial() Tree {
	return t.build(0, func(n *inode) content { return n.versions.at(0).current })
}

// Untouched returns the initial directory without the regular files that the record changes, renames or removes.
func (t *Timeline) Untouched() Tree {
	final := make(map[string]entry)
	for _, e := range t.Tree(t.Final()) {
		final[e.path] = e
	}
	gone := make(map[string]bool)
	return slices.DeleteFunc(t.Initial(), func(e entry) bool {
		after, ok := final[e.path]
		gone[e.path] = gone[e.link] || e.is(fileop.TypeRegular) && !(ok && after.content.equal(e.content))
		return gone[e.path]
	})
}

// Failure describes the first operation that was made to fail, and counts the acknowledgements after it. text is "" if there is none.
func (t *Timeline) Failure() (text string, acks int) {
	operations := 0
	acks = t.Acks
	for _, s := range t.steps {
		if s.IsOperation() {
			operations++
		} else if s.Kind == fileop.Ack {
			acks--
		}
		if s.Injected != "" {
			return fmt.Sprintf("operation %d (%s)", operations, s.text), acks
		}
	}
	return "", 0
}

// How many crash points AfterFailure takes of each sort.
const (
	nearOperations = 6
	nearAcks       = 3
)

// AfterFailure returns states of Kill, Power and Names after the first operation that was made to fail. Unless all is set, their
// points are only the next few operations and acknowledgements, the last acknowledgement, and the end. Some may be equal.
func (t *Timeline) AfterFailure(all bool) (states []State) {
	failed := slices.IndexFunc(t.steps, func(s step) bool { return s.Injected != "" })
	operations, acks := 0, 0
	for i, p := range t.points {
		if failed < 0 || p.pos <= failed {
			continue
		}
		var near bool
		if t.steps[p.pos-1].Kind == fileop.Ack {
			acks++
			near = acks <= nearAcks || p.acks == t.Acks
		} else {
			operations++
			near = operations <= nearOperations
		}
		for _, m := range []Model{Kill, Power, Names} {
			if (all || near || i == len(t.points)-1) && !(m == Kill && p.late) {
				states = append(states, t.state(i, m))
			}
		}
	}
	return states
}

// AfterAcks returns the states of Power right after the first few acknowledgements and the last, or after all.
func (t *Timeline) AfterAcks(all bool) (states []State) {
	for i, p := range t.points {
		isAck := p.acks > 0 && (i == 0 || t.points[i-1].acks < p.acks)
		if isAck && (all || p.acks <= nearAcks || p.acks == t.Acks) {
			states = append(states, t.state(i, Power))
		}
	}
	return states
}
