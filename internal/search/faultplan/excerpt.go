package faultplan

import (
	"slices"

	"github.com/distkit/dist/internal/fault"
)

// This file cuts runs of steps out of a long plan.

// isSlowNetwork reports whether the step delays all links, as the first of a wave does.
func (s Step) isSlowNetwork() bool {
	return s.Kind == fault.Delay && slices.Contains(s.Nodes, All) && slices.Contains(s.Peers, All)
}

// lengthOf returns how long some steps take if each waits for the one before to take effect, and none waits for an event.
func lengthOf(steps []Step) (length Duration) {
	var now Duration
	for _, s := range steps {
		now += s.After
		length = max(length, now+s.For)
	}
	return length
}

// Excerpt returns steps[from:to] as a plan that begins when the whole one does. If those steps are part of a wave, they keep its
// slow network. A later step that is armed throughout stays too, since it overlaps them.
func Excerpt(steps []Step, from, to int) []Step {
	opening := from
	for opening > 0 && !steps[opening].Healed && !steps[opening].isSlowNetwork() {
		opening--
	}
	excerpt := slices.Clone(steps[from:to])
	if slow := steps[opening]; slow.isSlowNetwork() {
		if opening < from {
			excerpt[0].Then, excerpt[0].With, excerpt[0].On = true, false, Event{}
			excerpt = slices.Insert(excerpt, 0, slow)
		}
		excerpt[0].For = min(slow.For, lengthOf(excerpt[1:]))
	}
	first := &excerpt[0]
	first.With, first.Then, first.Healed = false, false, false
	first.At, first.On, first.After = steps[0].At, steps[0].On, steps[0].After
	for _, s := range steps[to:] {
		if s.Throughout {
			excerpt = append(excerpt, s)
		}
	}
	return excerpt
}
