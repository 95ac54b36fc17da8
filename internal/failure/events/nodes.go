package events

import (
	"maps"
	"slices"

	"github.com/distkit/dist/internal/text/nodeset"
)

// Nodes writes names of nodes briefly, in order: "node-1…3,node-7".
func Nodes(names []string) string { return nodeset.Format(names) }

// CompareNames orders names by their numbers: node-2 comes before node-10.
func CompareNames(a, b string) int { return nodeset.Compare(a, b) }

// Names returns the names that Nodes has written.
func Names(nodes string) (names []string) { return nodeset.Parse(nodes) }

// Cuts compresses directed pairs of nodes into a few pairs of sets, each in the format of Nodes.
func Cuts(pairs [][2]string) [][2]string {
	to := make(map[string][]string) // the receivers, by sender
	for _, p := range pairs {
		to[p[0]] = append(to[p[0]], p[1])
	}
	from := make(map[string][]string) // the senders, by the set of nodes that they cannot reach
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
