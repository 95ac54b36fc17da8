package podnode

import (
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
)

// TestAreas checks that all pairs arrive, and each only where one of its nodes is.
func TestAreas(t *testing.T) {
	const nodes = 12
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		all := make(map[network.Pair]network.Condition)
		for range random.IntN(nodes * nodes) {
			p := network.Pair{From: random.IntN(nodes), To: random.IntN(nodes)}
			if p.From != p.To {
				all[p] = network.Condition{Delay: time.Duration(random.IntN(3)), Cut: random.IntN(2) == 0}
			}
		}
		for _, here := range []func(int) bool{
			func(int) bool { return true },
			func(node int) bool { return node%3 == 1 },
		} {
			got := make(map[network.Pair]network.Condition)
			for _, a := range areasOf(all) {
				a.pairs(here, func(p network.Pair) {
					if _, twice := got[p]; twice {
						t.Errorf("%v is there twice", p)
					}
					got[p] = a.Condition
				})
			}
			want := maps.Clone(all)
			maps.DeleteFunc(want, func(p network.Pair, _ network.Condition) bool { return !here(p.From) && !here(p.To) })
			if !maps.Equal(got, want) {
				t.Fatalf("%v has become %v", want, got)
			}
		}
	}
	if halves := areasOf(cut(100, 50)); len(halves) != 2 {
		t.Errorf("a partition has %d areas: %v", len(halves), halves)
	}
}

// cut partitions the first nodes from the others.
func cut(nodes, first int) map[network.Pair]network.Condition {
	all := make(map[network.Pair]network.Condition)
	for a := range first {
		for b := first; b < nodes; b++ {
			all[network.Pair{From: a, To: b}] = network.Condition{Cut: true}
			all[network.Pair{From: b, To: a}] = network.Condition{Cut: true}
		}
	}
	return all
}
