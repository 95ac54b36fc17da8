package fault

import (
	"fmt"
	"slices"
	"testing"
)

func TestTraffic(t *testing.T) {
	nodes := []Node{{Name: "api-1", Group: "api", After: []string{"cache"}}, {Name: "db-1", Group: "db"}, {Name: "db-2", Group: "db"}, {Name: "cache-1", Group: "cache"}}
	for _, test := range []struct {
		dialed []Target // nil: unknown
		want   string   // the dependencies of api-1, and those that it needs
	}{
		{[]Target{{1, 0}}, "[cache-1] [cache-1]"},
		{[]Target{{0, 1}}, "[db-1 db-2 cache-1] [db-1 db-2 cache-1]"},
		{[]Target{{0, 1}, {2, 0}, {3, 0}}, "[db-1 db-2 cache-1] [cache-1]"},
		{nil, "[db-1 db-2 cache-1] [cache-1]"},
	} {
		var dialed func(Target) bool
		if test.dialed != nil {
			dialed = func(link Target) bool { return slices.Contains(test.dialed, link) }
		}
		traffic := New(Cluster{Nodes: nodes}).newTraffic(dialed)
		if got := fmt.Sprint(traffic.Dependencies("api-1"), traffic.Needs("api-1")); got != test.want {
			t.Errorf("after %v: got %s, want %s", test.dialed, got, test.want)
		}
	}
}
