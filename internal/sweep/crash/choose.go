package crash

import (
	"cmp"
	"fmt"
	"slices"
)

// This file keeps the time of a sweep in proportion to the length of its workload.

// diverse reorders items so that one of each kind comes first, then another of each, and so on. Otherwise it keeps their order.
// It also returns the number of kinds.
func diverse[T any, K comparable](items []T, kind func(T) K) (ordered []T, kinds int) {
	var rounds [][]T
	counts := make(map[K]int)
	for _, item := range items {
		k := kind(item)
		if counts[k] == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[counts[k]] = append(rounds[counts[k]], item)
		counts[k]++
	}
	return slices.Concat(rounds...), len(counts)
}

// atMost returns the first n items, or all if the user has asked for that. It notes how many it leaves out.
func atMost[T any](s *sweep, n int, items []T, what string) []T {
	if s.all || len(items) <= n {
		return items
	}
	s.leftOut = append(s.leftOut, fmt.Sprintf("%d of %d %s", len(items)-n, len(items), what))
	return items[:n]
}

// novel removes the probes that equal earlier ones.
func (s *sweep) novel(probes []*probe) []*probe {
	return slices.DeleteFunc(probes, func(p *probe) bool { return !s.isNew(p) })
}

// A kindOfState is equal for probes that probably take the same path through the store.
type kindOfState struct {
	take           *take
	crash, changes string
}

func (p *probe) kind() kindOfState { return kindOfState{p.take, p.take.Kind(p.state), p.changes} }

// richestFirst sorts probes by their models, and then by how much data is at stake.
func richestFirst(probes []*probe) []*probe {
	slices.SortStableFunc(probes, func(a, b *probe) int {
		return cmp.Or(cmp.Compare(a.state.Model, b.state.Model), cmp.Compare(b.state.Acks, a.state.Acks))
	})
	return probes
}
