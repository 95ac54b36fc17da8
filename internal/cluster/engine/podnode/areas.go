package podnode

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/distkit/dist/internal/cluster/network"
)

// An area is a set of pairs of nodes that have the same condition: all pairs from a node in From to a node in To. A partition of
// n nodes has n²/2 pairs, and two areas.
type area struct {
	Condition network.Condition
	From, To  []span
}

// A span is a range of consecutive nodes.
type span struct {
	_           struct{} `cbor:",toarray"`
	First, Last int
}

// areasOf groups conditions into areas. No pair is in two areas.
func areasOf(conditions map[network.Pair]network.Condition) []area {
	type row struct {
		condition network.Condition
		from      int
	}
	rows := make(map[row][]int)
	for p, c := range conditions {
		r := row{c, p.From}
		rows[r] = append(rows[r], p.To)
	}
	type column struct {
		condition network.Condition
		to        string
	}
	columns := make(map[column]int) // an index into all
	var all []area
	for _, r := range slices.SortedFunc(maps.Keys(rows), func(a, b row) int { return cmp.Compare(a.from, b.from) }) {
		to := spans(rows[r])
		key := column{r.condition, fmt.Sprint(to)}
		i, ok := columns[key]
		if !ok {
			i = len(all)
			columns[key] = i
			all = append(all, area{Condition: r.condition, To: to})
		}
		all[i].From = extend(all[i].From, r.from)
	}
	return all
}

func spans(nodes []int) (all []span) {
	slices.Sort(nodes)
	for _, n := range nodes {
		all = extend(all, n)
	}
	return all
}

// extend adds a node whose index is higher than all others.
func extend(all []span, node int) []span {
	if last := len(all) - 1; last >= 0 && all[last].Last == node-1 {
		all[last].Last = node
		return all
	}
	return append(all, span{First: node, Last: node})
}

// pairs calls do for each pair of the area that has a node for which here returns true.
func (a area) pairs(here func(node int) bool, do func(network.Pair)) {
	for _, from := range a.From {
		for f := from.First; f <= from.Last; f++ {
			own := here(f)
			for _, to := range a.To {
				for t := to.First; t <= to.Last; t++ {
					if own || here(t) {
						do(network.Pair{From: f, To: t})
					}
				}
			}
		}
	}
}
