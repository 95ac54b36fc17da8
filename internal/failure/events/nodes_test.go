package events

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
)

func TestNodes(t *testing.T) {
	for _, test := range []struct {
		names []string
		want  string
	}{
		{nil, ""},
		{[]string{"node-1"}, "node-1"},
		{[]string{"node-10", "node-2", "node-1", "node-3", "node-9"}, "node-1…3,node-9…10"},
		{[]string{"broker-1", "worker-1", "broker-2", "zoo"}, "broker-1…2,worker-1,zoo"},
		{[]string{"node-01", "node-2"}, "node-2,node-01"},
	} {
		got := Nodes(test.names)
		if got != test.want {
			t.Errorf("%v: %q; want %q", test.names, got, test.want)
		}
		back := Names(got)
		slices.Sort(back)
		slices.Sort(test.names)
		if !slices.Equal(back, test.names) {
			t.Errorf("%q: %v", got, back)
		}
	}
	for _, odd := range []string{"node-1…999999999999", "node-3…1", "…7", "a…b", "node-1…99999999"} {
		if got := Names(odd); !slices.Equal(got, []string{odd}) {
			t.Errorf("%q: %d names", odd, len(got))
		}
	}
}

// TestCuts covers two halves of 250 nodes that cannot reach each other.
func TestCuts(t *testing.T) {
	var pairs [][2]string
	for i := 1; i <= 125; i++ {
		for j := 126; j <= 250; j++ {
			a, b := fmt.Sprint("node-", i), fmt.Sprint("node-", j)
			pairs = append(pairs, [2]string{a, b}, [2]string{b, a})
		}
	}
	pairs = append(pairs, [2]string{"node-7", "node-8"})
	want := [][2]string{{"node-1…6,node-8…125", "node-126…250"}, {"node-126…250", "node-1…125"}, {"node-7", "node-8,node-126…250"}}
	if got := Cuts(pairs); !reflect.DeepEqual(got, want) {
		t.Errorf("%v; want %v", got, want)
	}
	if got := Cuts(nil); got == nil || len(got) != 0 {
		t.Errorf("no pairs: %v; want an empty list", got)
	}
}
