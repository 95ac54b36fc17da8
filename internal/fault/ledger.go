package fault

import "slices"

// A Ledger holds the active ops of a cluster, oldest first. It is a value: with returns a new
// one, so an op that the executor refuses leaves no trace.
type Ledger []Entry

// An Entry is an active op.
type Entry struct {
	Op   Op
	Kind *Kind
	// Targets are the targets on which the op is still active. A later op may have ended it on some links only.
	Targets []Target
}

// with returns the ledger after an op, and the ops that it has ended on all their targets.
func (l Ledger) with(k *Kind, op Op, r reach) (next Ledger, ended []Op) {
	for _, e := range l {
		if op.Ends(e.Op) {
			// A severed link stays severed if the new op cuts it again.
			stays := make(map[Target]bool)
			if e.Kind.Effect&Broken != 0 && k.Effect&Held != 0 {
				for _, t := range r.targets {
					stays[t] = true
				}
			}
			e.Targets = slices.DeleteFunc(slices.Clone(e.Targets), func(t Target) bool { return r.scope(t) && !stays[t] })
		}
		if len(e.Targets) == 0 {
			ended = append(ended, e.Op)
		} else {
			next = append(next, e)
		}
	}
	if op.Lasts() {
		next = append(next, Entry{op, k, r.targets})
	}
	return next, ended
}

// On returns the active ops of a node's process or disk, oldest first.
func (l Ledger) On(layer Layer, node int) (ops []Op) {
	for _, e := range l {
		if e.Kind.Layer == layer && e.Targets[0] == (Target{node, node}) {
			ops = append(ops, e.Op)
		}
	}
	return ops
}

// Links returns the links on which any active op has an effect.
func (l Ledger) Links(effect Effect) map[Target]bool {
	links := make(map[Target]bool)
	for _, e := range l {
		if e.Kind.Effect&effect != 0 {
			for _, t := range e.Targets {
				links[t] = true
			}
		}
	}
	return links
}

func (l Ledger) ops() (ops []Op) {
	for _, e := range l {
		ops = append(ops, e.Op)
	}
	return ops
}
