package isolation

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// A pattern describes the cycles that a search looks for. A cycle that is found is classified by its edges, and may
// be of another kind in the same view.
type pattern struct {
	kind        kind
	start       state    // 1: the cycle ends with an rw edge
	first, rest relation // the relations allowed for the first edge, and for the remaining edges
}

// searches lists the views, each of which contains the next. A cycle of a view that the next one lacks matches the
// view's last pattern, in which every start leads to a cycle: so if a view has a cycle, one is found. For real
// time, the pattern is any path of the view.
var searches = []struct {
	view     view
	patterns []pattern
	realtime kind
}{
	{view{everything, true}, []pattern{{g2Item, 1, rw, everything}}, g2ItemRealtime},
	{view{everything, false}, []pattern{{gSingle, 0, rw, dependencies | onward}, {gNonadjacent, 0, rw, everything}}, gSingleRealtime},
	{view{dependencies, false}, []pattern{{g1c, 0, wr, everything}}, g1cRealtime},
	{view{writes, false}, []pattern{{g0, 0, writes, everything}}, g0Realtime},
}

// A hop is an edge of a cycle, from one transaction to another.
type hop struct {
	from, to access
	relation relation
}

// A finder looks for short cycles in one view after another.
type finder struct {
	*checker
	view view
	components

	queue   []visit
	visited []bool   // by state: it is in queue
	place   []int32  // by transaction: one more than its index in the cycle being simplified
	counted []uint32 // by transaction: a bit for each kind of cycle in which it was counted
	hops    []hop
}

// A visit is a state of a breadth-first search, with the edge and the visit that led to it.
type visit struct {
	state        state
	edge, parent int32
}

// findCycles finds the cycles that the level forbids.
func (c *checker) findCycles() {
	c.graph.dropParallel()
	f := finder{checker: c}
	for _, s := range searches {
		if c.level < kinds[s.patterns[0].kind].from {
			continue
		}
		f.view = s.view
		if c.decompose(f.view, &f.components); c.stopped() || !f.cyclic && !f.stale {
			return
		}
		if f.visited == nil {
			f.visited, f.place, f.counted = make([]bool, len(f.id)), make([]int32, len(c.log.Ops)), make([]uint32, len(c.log.Ops))
		}
		if f.cyclic {
			for _, p := range s.patterns {
				f.search(p)
			}
		}
		if f.stale {
			f.search(pattern{s.realtime, 0, everything, everything})
		}
	}
}

// search first looks a short distance from many transactions, to find short cycles, and then further from fewer
// transactions. Each round takes linear time, and the last round searches exhaustively from at least one start.
func (f *finder) search(p pattern) {
	for _, reach := range []int{32, 1024, math.MaxInt} {
		effort := 1<<18 + len(f.graph.edges)/2
		for op := 0; op < len(f.log.Ops) && effort > 0 && !f.stopped(); op++ {
			effort -= f.searchFrom(int32(op), p, reach)
		}
		if a := &f.found[p.kind]; a.Count > 0 && len(a.Ops) <= 4 {
			return
		}
	}
}

// searchFrom records the shortest cycle that begins at op, if it finds one within reach edges. It returns the
// number of edges examined, not counting op's own edges.
func (f *finder) searchFrom(op int32, p pattern, reach int) (effort int) {
	start, timed, began := state(op)<<1|p.start, p.kind >= g0Realtime, f.log.Ops[op].Call
	if f.id[start] == 0 || timed && f.earliest[start] >= began {
		return 0
	}
	f.queue = append(f.queue[:0], visit{start, none, none})
search:
	for i := 0; i < len(f.queue); i++ {
		s, allowed := f.queue[i].state, p.rest
		if i == 0 {
			allowed = p.first
		}
		for j := f.graph.first[s.node()]; j != none; j = f.graph.edges[j].next {
			if i > 0 {
				if effort++; effort > reach || f.stopped() {
					break search
				}
			}
			e := &f.graph.edges[j]
			to, ok := f.view.follow(s, e)
			if !ok || e.relation&allowed == 0 || f.visited[to] || timed && f.earliest[to] >= began || !timed && f.id[to] != f.id[start] {
				continue
			}
			f.visited[to] = true
			f.queue = append(f.queue, visit{to, j, int32(i)})
			if timed && f.completion(to.node()) < began || !timed && to == start {
				f.record(f.simplify(f.walk(timed)))
				break search
			}
		}
	}
	for _, v := range f.queue {
		f.visited[v.state] = false
	}
	return effort
}

// walk returns the closed walk that leads to the last visit, and from there back in real time if timed.
func (f *finder) walk(timed bool) []hop {
	hops, v := f.hops[:0], f.queue[len(f.queue)-1]
	if timed {
		hops = append(hops, hop{access{op: v.state.node()}, access{op: f.queue[0].state.node()}, realtime})
	}
	for ; v.parent != none; v = f.queue[v.parent] {
		e := &f.graph.edges[v.edge]
		to := e.to
		if e.relation == onward {
			v = f.queue[v.parent]
			e = &f.graph.edges[v.edge]
		}
		hops = append(hops, hop{access{f.queue[v.parent].state.node(), e.step}, to, e.relation})
	}
	slices.Reverse(hops)
	f.hops = hops
	return hops
}

// simplify returns a cycle of the view that is part of a closed walk. A walk may pass a transaction twice, once in
// each state. That splits the walk into two loops, and at most one of them has a new pair of adjacent rw edges.
func (f *finder) simplify(walk []hop) []hop {
	path := walk[:0]
	leave := func(hops []hop) {
		for _, h := range hops {
			f.place[h.from.op] = 0
		}
	}
	for _, h := range walk {
		path = append(path, h)
		f.place[h.from.op] = int32(len(path))
		if at := f.place[h.to.op]; at > 0 {
			loop := path[at-1:]
			if f.view.adjacent || loop[0].relation != rw || h.relation != rw {
				leave(path)
				return loop
			}
			leave(loop)
			path = path[:at-1]
		}
	}
	panic("isolation: a closed walk has no cycle")
}

// record counts a cycle unless it overlaps a counted cycle of the same kind, and keeps the shortest cycle of each kind.
func (f *finder) record(cycle []hop) {
	k := classify(cycle)
	a := &f.found[k]
	if !slices.ContainsFunc(cycle, func(h hop) bool { return f.counted[h.from.op]&(1<<k) != 0 }) {
		a.Count++
		for _, h := range cycle {
			f.counted[h.from.op] |= 1 << k
		}
	}
	if a.Ops != nil && len(a.Ops) <= len(cycle) {
		return
	}
	// A cycle is easiest to read if it starts with the transaction that began first.
	first := 0
	for i, h := range cycle {
		if f.log.Ops[h.from.op].Call < f.log.Ops[cycle[first].from.op].Call {
			first = i
		}
	}
	a.Summary, a.Ops, a.Why = kinds[k].summary, nil, nil
	for _, h := range slices.Concat(cycle[first:], cycle[:first]) {
		a.Ops, a.Why = append(a.Ops, int(h.from.op)), append(a.Why, f.why(h.from, h.to, h.relation))
	}
}

func classify(cycle []hop) kind {
	var all relation
	missed, adjacent := 0, false
	for i, h := range cycle {
		all |= h.relation
		if h.relation == rw {
			missed++
			adjacent = adjacent || cycle[(i+1)%len(cycle)].relation == rw
		}
	}
	plain, timed := g0, g0Realtime
	switch {
	case adjacent:
		plain, timed = g2Item, g2ItemRealtime
	case missed > 1:
		plain, timed = gNonadjacent, gNonadjacentRealtime
	case missed == 1:
		plain, timed = gSingle, gSingleRealtime
	case all&wr != 0:
		plain, timed = g1c, g1cRealtime
	}
	if all&realtime != 0 {
		return timed
	}
	return plain
}

// why says in one line why a transaction precedes the next one.
func (c *checker) why(from, to access, r relation) string {
	if r == realtime {
		gap := c.log.Ops[to.op].Call - c.completion(from.op)
		if gap < time.Microsecond { // a history without times has only an order
			return "it completed before the next one began (realtime)"
		}
		return fmt.Sprintf("it completed %v before the next one began (realtime)", gap.Round(time.Microsecond))
	}
	a, b := c.step(from), c.step(to)
	switch r {
	case ww:
		return c.sprintf("it appended %s to key %s, and a read has the next one's %s after that (ww)", a.Value, a.Key, b.Value)
	case wwUnseen:
		return c.sprintf("it appended %s to key %s, and a read has that but not yet the next one's %s (ww)", a.Value, a.Key, b.Value)
	case wr:
		return c.sprintf("it appended %s to key %s, which the next one read (wr)", a.Value, a.Key)
	}
	return c.sprintf("it read key %s without %s, which the next one appended (rw)", a.Key, b.Value)
}
