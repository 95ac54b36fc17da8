package events

import (
	"maps"
	"slices"

	"github.com/distkit/dist/internal/fault/nodeset"
)

// Nodes writes names of nodes briefly, in order: "node-1…3,node-7".
func Nodes(names []string) string { return nodeset.Format(names) }

// CompareNames has node-2 before node-10.
func CompareNames(a, b string) int { return nodeset.Compare(a, b) }

// Names returns the names that Nodes has written.
func Names(nodes string) (names []string) { return nodeset.Parse(nodes) }

// Cuts writes directed pairs of nodes as few pairs of sets, as Nodes writes these.
func Cuts(pairs [][2]string) [][2]string {
	to := make(map[string][]string) // by who sends
	for _, p := range pairs {
		to[p[0]] = append(to[p[0]], p[1])
	}
	from := make(map[string][]string) // by whom they do not reach
	for name, others := range to {
		set := Nodes(others)
		from[set] = append(from[set], name)
	}
	cuts := make([][2]string, 0, len(from))
	for _, set := range slices.Sorted(maps.Keys(from)) {
		cuts = append(cuts, [2]string{Nodes(from[set]), set})
	}
	return cuts
}
