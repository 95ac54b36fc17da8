package inject

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/fault"
)

var names = []string{"a", "b", "c", "d"}

// A modelLink is one directed link, which looks at each op for itself. Each map is by op.
type modelLink struct {
	from, to      string
	cuts, severs  map[int]bool
	delays, rates map[int]int64
	losses        map[int]float64
}

func (m *modelLink) apply(op fault.Op) {
	has := slices.Contains[[]string]
	among := func(nodes []string) bool { return has(nodes, m.from) && has(nodes, m.to) }
	selected := has(op.Nodes, m.from) && has(op.Peers, m.to) || op.Both && has(op.Nodes, m.to) && has(op.Peers, m.from)
	switch {
	case op.Undoes != 0:
		delete(m.cuts, op.Undoes)
		delete(m.severs, op.Undoes)
		delete(m.delays, op.Undoes)
		delete(m.rates, op.Undoes)
		delete(m.losses, op.Undoes)
	case op.Kind == fault.Heal && (selected || op.Peers == nil && among(append(slices.Clip(op.Nodes), fault.ClientName))):
		*m = *newModelLink(m.from, m.to)
	case op.Kind == fault.Partition && among(op.Nodes):
		if !op.Overlay {
			clear(m.cuts)
		}
		if has(op.Sides[0], m.from) != has(op.Sides[0], m.to) {
			m.cuts[op.ID] = true
		} else if !op.Overlay {
			clear(m.severs)
		}
	case op.Kind == fault.Isolate && among(op.Peers) && (op.Nodes[0] == m.from || op.Nodes[0] == m.to):
		m.cuts[op.ID] = true
	case !selected:
	case op.Kind == fault.Cut:
		m.cuts[op.ID] = true
	case op.Kind == fault.Sever:
		m.severs[op.ID] = true
	case op.Kind == fault.Delay:
		set(m.delays, op, int64(op.Args.Delay))
	case op.Kind == fault.Bandwidth:
		set(m.rates, op, op.Args.Rate)
	case op.Kind == fault.Loss:
		set(m.losses, op, op.Args.Fraction)
	}
}

func newModelLink(from, to string) *modelLink {
	return &modelLink{from, to, map[int]bool{}, map[int]bool{}, map[int]int64{}, map[int]int64{}, map[int]float64{}}
}

func set[T int64 | float64](m map[int]T, op fault.Op, v T) {
	if !op.Overlay {
		clear(m)
	}
	if v != 0 {
		m[op.ID] = v
	}
}

func (m *modelLink) condition() network.Condition {
	c := network.Condition{Cut: len(m.cuts)+len(m.severs) > 0}
	for _, d := range m.delays {
		c.Delay += time.Duration(d)
	}
	if len(m.rates) > 0 {
		c.Bandwidth = slices.Min(slices.Collect(maps.Values(m.rates)))
	}
	arrives := 1.0
	for _, f := range m.losses {
		arrives *= 1 - f // quarters: exact in any order
	}
	c.Loss = 1 - arrives
	return c
}

func randomOp(r *rand.Rand, id int) fault.Op {
	some := func(least int) (nodes []string) {
		for _, i := range r.Perm(len(names))[:least+r.IntN(len(names)-least+1)] {
			nodes = append(nodes, names[i])
		}
		return nodes
	}
	kinds := append(fault.Needing(fault.NeedNetwork), fault.Heal, fault.DiskSlow, fault.DiskFull, fault.DiskHeal, fault.Kill)
	kinds = slices.DeleteFunc(kinds, func(kind string) bool { return fault.Lookup(kind).Needs&fault.NeedProxy != 0 }) // the fake network has none
	n := r.Int64N(4)
	op := fault.Op{ID: id, Kind: kinds[r.IntN(len(kinds))], Args: fault.Args{Delay: time.Duration(n), Rate: n, Fraction: float64(n) / 4}}
	op.Overlay = fault.Lookup(op.Kind).Hits != "" && r.IntN(2) == 0
	switch group := some(2); {
	case fault.Lookup(op.Kind).Layer != fault.Network:
		op.Nodes = group[:1]
	case op.Kind == fault.Partition:
		op.Nodes, op.Sides = group, [][]string{group[:1+r.IntN(len(group)-1)]}
	case op.Kind == fault.Isolate:
		op.Nodes, op.Peers = group[:1], group
	case op.Kind == fault.Heal && r.IntN(2) == 0:
		op.Nodes = group
	case r.IntN(6) == 0:
		op.Nodes, op.Peers, op.Both = []string{fault.ClientName}, group[1:], r.IntN(2) == 0
	case r.IntN(5) == 0:
		op.Nodes, op.Peers = group[1:], []string{fault.ClientName}
	default:
		op.Nodes, op.Peers, op.Both = some(1), group, r.IntN(2) == 0
	}
	return op
}

// lastLedger records the state that an executor was last asked to establish.
type lastLedger struct{ fault.Ledger }

func (l *lastLedger) Execute(_ context.Context, c fault.Change) (fault.Result, error) {
	l.Ledger = c.After
	return fault.Result{}, nil
}

func (*lastLedger) Close() error { return nil }

// After any ops, each link and disk is in the state that a simple model says.
func TestLedgerAgainstModel(t *testing.T) {
	for seed := range uint64(300) {
		r, got := rand.New(rand.NewPCG(seed, 0)), new(lastLedger)
		c := fault.Cluster{
			Executors: map[fault.Layer]fault.Executor{fault.Process: got, fault.Network: got, fault.Disk: got},
			Allow:     func(string) error { return nil }, Seed: func() (uint64, error) { return 1, nil }, Record: func(fault.Event) {},
		}
		links, disks := make(map[fault.Target]*modelLink), make(map[string][]int)
		for i, from := range names {
			c.Nodes = append(c.Nodes, fault.Node{Name: from, Place: fault.InProcess})
			links[fault.Target{From: fault.Client, To: i}] = newModelLink(fault.ClientName, from)
			links[fault.Target{From: i, To: fault.Client}] = newModelLink(from, fault.ClientName)
			for j, to := range names {
				if i != j {
					links[fault.Target{From: i, To: j}] = newModelLink(from, to)
				}
			}
		}
		in := fault.New(c)
		var ops []fault.Op
		for id := 1; id <= 40; id++ {
			op := randomOp(r, id)
			if id > 1 && r.IntN(4) == 0 {
				op = ops[r.IntN(len(ops))].Undo()
			}
			a, err := in.Apply(t.Context(), op)
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			ops = append(ops, a.Op)

			state, severed := conditions(got.Ledger), got.Links(fault.Broken)
			for target, m := range links {
				m.apply(op)
				is := state[network.Pair(target)]
				if is.Seed = 0; is != m.condition() || severed[target] != (len(m.severs) > 0) {
					t.Fatalf("seed %d: the link is %+v, severed: %v; the model has %+v after %+v", seed, is, severed[target], m, ops)
				}
			}
			switch op.Kind {
			case fault.DiskFull, fault.DiskSlow:
				disks[op.Nodes[0]] = append(disks[op.Nodes[0]], id)
			case fault.DiskHeal:
				disks[op.Nodes[0]] = slices.DeleteFunc(disks[op.Nodes[0]], func(id int) bool { return op.Undoes == 0 || op.Undoes == id })
			}
			for i, name := range names {
				if is := got.On(fault.Disk, i); !slices.EqualFunc(is, disks[name], func(op fault.Op, id int) bool { return op.ID == id }) {
					t.Fatalf("seed %d: the disk of %s has %+v; the model has %v after %+v", seed, name, is, disks[name], ops)
				}
			}
		}
	}
}
