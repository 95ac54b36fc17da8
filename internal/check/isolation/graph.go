package isolation

import (
	"math"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// A relation is why one transaction precedes another, the strongest reason first. Sets of
// relations are unions of these bits.
type relation uint8

const (
	ww       relation = 1 << iota // the second appended the next element
	wwUnseen                      // the second appended an element that the longest read lacks
	wr                            // the second read the first's element
	rw                            // the first missed the second's element
	realtime                      // the first completed before the second began; never stored
	onward                        // from a hub: the second half of an rw edge

	writes       = ww | wwUnseen
	dependencies = writes | wr
	everything   = dependencies | rw | onward
)

// A graph has a node for each transaction, and after them the hubs.
type graph struct {
	first []int32 // by node: the head of its list of edges, or none
	edges []edge
}

type edge struct {
	to       access
	step     int32 // of the transaction that the edge leaves
	next     int32 // the next edge from the same node, or none
	relation relation
}

// newGraph returns a graph without edges, with room for the given numbers of hubs and edges.
func newGraph(transactions, hubs, edges int) graph {
	g := graph{make([]int32, transactions, transactions+hubs), make([]edge, 0, edges)}
	for i := range g.first {
		g.first[i] = none
	}
	return g
}

func (g *graph) addHub() int32 {
	g.first = append(g.first, none)
	return int32(len(g.first) - 1)
}

// add adds an edge, unless it is within one transaction.
func (g *graph) add(from, to access, r relation) {
	if from.op != to.op {
		g.edges = append(g.edges, edge{to, from.step, g.first[from.op], r})
		g.first[from.op] = int32(len(g.edges) - 1)
	}
}

// dropParallel keeps only the strongest edge from one node to another, so that a cycle is not also
// reported under a milder name.
func (g *graph) dropParallel() {
	type mark struct{ from, edge int32 }
	marks := make([]mark, len(g.first)) // by target; from is one more than the node
	for v := range g.first {
		for link := &g.first[v]; *link != none; {
			e := &g.edges[*link]
			m := &marks[e.to.op]
			if m.from != int32(v)+1 {
				*m, link = mark{int32(v) + 1, *link}, &e.next
				continue
			}
			if kept := &g.edges[m.edge]; e.relation < kept.relation {
				kept.to, kept.step, kept.relation = e.to, e.step, e.relation
			}
			*link = e.next
		}
	}
}

// A state is twice a node, plus one if it was reached by an rw edge.
type state int32

func (s state) node() int32 { return int32(s >> 1) }

// A view is the graph of states whose cycles some level forbids.
type view struct {
	relations relation
	adjacent  bool // an rw edge may follow another. Snapshot isolation allows such cycles (Cerone and Gotsman).
}

// follow returns where e leads from s, if it is part of the view.
func (v view) follow(s state, e *edge) (state, bool) {
	to := state(e.to.op) << 1
	if e.relation&(rw|onward) != 0 {
		to++
	}
	return to, e.relation&v.relations != 0 && (v.adjacent || e.relation != rw || s&1 == 0)
}

// never is the completion time of a node that never completes.
const never = time.Duration(math.MaxInt64)

// completion returns the time by which a node has certainly taken effect.
func (c *checker) completion(node int32) time.Duration {
	if int(node) >= len(c.log.Ops) || c.log.Ops[node].Outcome != oplog.OK {
		return never
	}
	return max(c.log.Ops[node].Call, c.log.Ops[node].Return)
}

// components are the strongly connected components of a view.
//
// Real time needs no stored edges. Given real-time edges a→b and c→d, either a→d or c→b is also a
// real-time edge. So if any cycle has real-time edges, some cycle has exactly one: a transaction
// reaches another transaction that completed before it began.
type components struct {
	id       []int32         // by state, negative; during the search, its depth on the stack
	earliest []time.Duration // by state: the first completion that it reaches; nil if real time does not matter
	cyclic   bool            // some component has a cycle
	stale    bool            // there is a cycle with a real-time edge

	stack []state
	calls []call
}

// A call is a frame of the depth-first search, which is too deep for recursion.
type call struct {
	state     state
	edge, low int32
}

// decompose sets p to the components of v, by Tarjan's algorithm.
func (c *checker) decompose(v view, p *components) {
	g := &c.graph
	if p.id == nil {
		p.id = make([]int32, 2*len(g.first))
		if c.level == strictSerializable {
			p.earliest = make([]time.Duration, len(p.id))
		}
	}
	clear(p.id)
	p.cyclic, p.stale = false, false
	timed := p.earliest != nil
	enter := func(s state) {
		p.stack = append(p.stack, s)
		p.id[s] = int32(len(p.stack))
		p.calls = append(p.calls, call{s, g.first[s.node()], p.id[s]})
		if timed {
			p.earliest[s] = c.completion(s.node())
		}
	}
	// Most edges lead to later transactions, so starting with the latest transactions keeps the search
	// shallow.
	for op := len(c.log.Ops) - 1; op >= 0; op-- {
		root := state(op) << 1
		if p.id[root] == 0 {
			enter(root)
		}
		for len(p.calls) > 0 {
			if c.stopped() {
				return
			}
			top := &p.calls[len(p.calls)-1]
			s := top.state
			if top.edge != none {
				e := &g.edges[top.edge]
				if to, ok := v.follow(s, e); ok {
					if p.id[to] == 0 {
						enter(to)
						continue // and look at the edge again afterwards
					}
					if p.id[to] > 0 {
						top.low = min(top.low, p.id[to])
					}
					if timed {
						p.earliest[s] = min(p.earliest[s], p.earliest[to])
					}
				}
				top.edge = e.next
				continue
			}
			low := top.low
			p.calls = p.calls[:len(p.calls)-1]
			if low < p.id[s] {
				p.id[s] = low // for the caller
				continue
			}
			members := p.stack[low-1:]
			p.stack = p.stack[:low-1]
			p.cyclic = p.cyclic || len(members) > 1
			for _, m := range members {
				p.id[m] = -int32(s) - 1
				if timed {
					p.earliest[m] = p.earliest[s]
				}
			}
		}
		p.stale = p.stale || timed && p.earliest[root] < c.log.Ops[op].Call
	}
}
