package order_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/sweep/exchange/order"
)

// The first request is held at its second table, and the other at its third. The replay has other tables.
func TestReplayFallsBackOnPlaces(t *testing.T) {
	reads := func(tables string) func(*client) { return func(c *client) { c.read(strings.Split(tables, ",")...) } }
	for name, test := range map[string]struct {
		original, replay, held string
		substitutes            bool
	}{
		"the same":               {"one.a,one.b,one.c", "one.a,one.b,one.c", "one.b,one.c", false},
		"another schema":         {"one.a,one.b,one.c", "two.a,two.b,two.c", "two.b,two.c", true},
		"names that were hidden": {"a1,b1,c1", "a1,bb,cc", "bb,cc", true},
		"an added statement":     {"a,b,c", "added,a,b,c", "b,c", false},
		"other statements":       {"a,b,c", "d x,e x,f x", "", false},
	} {
		var o order.Order
		simulate(t, name, reads(test.original), func(t *testing.T, r *rig) {
			r.learn()
			tables := strings.Split(test.original, ",")
			text := r.run(r.successorAt(r.holdAt("FROM "+tables[1]), "FROM "+tables[2]).Order).Replay().String()
			var ok bool
			if o, ok = order.Parse(text); !ok {
				t.Fatalf("cannot parse %q", text)
			}
		})
		simulate(t, name+"/replay", reads(test.replay), func(t *testing.T, r *rig) {
			r.learn()
			for _, o.Together = range []bool{false, true} {
				trace := r.run(o)
				var held []string
				for _, s := range slices.DeleteFunc(slices.Clone(trace.Slices), func(s *order.Slice) bool { return s.Preempted == nil }) {
					held = append(held, strings.Fields(s.Preempted.Label())[3])
				}
				if substitutes := trace.Substitute() != nil; strings.Join(held, ",") != test.held || substitutes != test.substitutes {
					t.Errorf("%v has held %q, with a substitute: %v; want %q, %v", o, held, substitutes, test.held, test.substitutes)
				}
			}
		})
	}
}
