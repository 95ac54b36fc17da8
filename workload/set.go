package workload

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
)

// A SetClient is the adapter through which the workload uses one grow-only set.
type SetClient interface {
	// Add adds an element.
	Add(ctx context.Context, element string) error
	// Elements returns all elements, in any order.
	Elements(ctx context.Context) ([]string, error)
}

// Set starts clients that add elements to a set and occasionally read it. [Workload.Check] fails if
// an acknowledged element is lost, or if one appears twice, was rejected or was never added. Each
// node that serves reads must catch up within five times [Timeout].
//
// Elements look like "w5f3a09c1-17". Elements from other workloads, earlier or concurrent, are
// ignored.
func Set(t testing.TB, c *dist.Cluster, dial func(*dist.Node) (SetClient, error), opts ...Option) *Workload {
	t.Helper()
	return start(t, c, clients.Workload{Name: "set", NeedsFinalRead: true}, dial, opts, func(o clients.Options) clients.Generator {
		return &set{items: items{prefix: newPrefix(), sizes: sizesOf(o)}, maxPause: o.WaitTimeout() / 5}
	})
}

// readsPerAdd is how many elements may be read for each element added. Reads get rarer as the set
// grows, so that the history stays linear in its size.
const readsPerAdd = 16

type set struct {
	items
	acked    []oplog.Value
	credit   int // elements that may be read
	maxPause time.Duration
	readers  map[string]*finalReader // by node
}

// A finalReader is the final read on one node, which is repeated while elements are missing.
type finalReader struct {
	optional bool // the node is not required to answer
	busy     bool
	op       int // the log index of its last result; 0 if there is none, since a write always comes first
	missing  int // acknowledged elements missing from that result
	pause    time.Duration
	notUntil time.Time
	gained   int // how many reads had fewer missing elements than all earlier reads
	fewest   int
}

func (g *set) Next(turn clients.Turn) []oplog.Step {
	r, want := turn.Rand, turn.Want
	switch cost := len(g.acked) + 1; {
	case want == clients.MustRead:
		return readStep(oplog.ReadList)
	case g.credit >= cost && (want == clients.OnlyRead || want == clients.Anything && r.IntN(8) == 0):
		g.credit -= cost
		return readStep(oplog.ReadList)
	case want == clients.OnlyRead:
		return nil
	}
	return g.step(oplog.Add)
}

func (g *set) Perform(ctx context.Context, adapter any, steps []oplog.Step) (clients.Result, error) {
	c := adapter.(SetClient)
	if steps[0].Func == oplog.Add {
		return nil, c.Add(ctx, g.text(steps[0].Value))
	}
	padded, err := c.Elements(ctx)
	elements := make([]string, len(padded))
	for i, e := range padded {
		elements[i] = g.unpad(e)
	}
	return func(op *oplog.Op, symbols *oplog.Symbols) clients.Sequel {
		list := make([]oplog.Value, 0, min(len(elements), int(g.last)))
		for _, e := range elements {
			if v, foreign := g.parse(e, symbols); !foreign {
				list = append(list, v)
			}
		}
		op.Steps[0].List = list
		return nil
	}, err
}

func (g *set) Done(l *oplog.Log, op *oplog.Op) {
	s := op.Steps[0]
	if s.Func == oplog.Add && op.Outcome == oplog.OK {
		g.acked, g.credit = append(g.acked, s.Value), g.credit+readsPerAdd
	}
	if !op.Final {
		return
	}
	r := g.readers[op.Node]
	if r.busy = false; op.Outcome != oplog.OK {
		return
	}
	there := make([]bool, g.last+1)
	for _, v := range s.List {
		if v > 0 && v <= g.last {
			there[v] = true
		}
	}
	r.missing = 0
	for _, v := range g.acked {
		if !there[v] {
			r.missing++
		}
	}
	if r.op == 0 || r.missing < r.fewest {
		r.gained, r.fewest = r.gained+1, r.missing
	}
	l.Ops[r.op].Final = false
	r.op, r.pause = len(l.Ops)-1, min(max(2*r.pause, 20*time.Millisecond), g.maxPause)
	r.notUntil = time.Now().Add(r.pause)
}

func (g *set) Finish(r clients.Recovery) {
	g.readers = make(map[string]*finalReader)
	for _, name := range r.Serving {
		g.readers[name] = new(finalReader)
	}
}

func (r *finalReader) complete() bool { return r.op > 0 && r.missing == 0 }

func (g *set) Final(turn clients.Turn) []oplog.Step {
	node := turn.Node
	if g.readers[node] == nil { // the node recovered later than the others, or is not serving
		g.readers[node] = &finalReader{optional: true}
	}
	r := g.readers[node]
	if r.busy || r.complete() || time.Now().Before(r.notUntil) {
		return nil
	}
	r.busy = true
	return readStep(oplog.ReadList)
}

func (g *set) Progress() (count int, state clients.Finality) {
	state = clients.Finished
	for _, r := range g.readers {
		if count += r.gained; !r.complete() && (r.op > 0 || !r.optional) {
			state = clients.Lacking
		}
	}
	if count == 0 {
		return 0, clients.Unfinished
	}
	return count, state
}
