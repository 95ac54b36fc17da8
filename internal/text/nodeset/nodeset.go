// Package nodeset writes sets of node names as ranges, and reads them back.
package nodeset

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// mostNodes is the maximum number of names that a range may stand for.
const mostNodes = 100_000

// Format writes names of nodes briefly, in order: "node-1…3,node-7".
func Format(names []string) string {
	names = slices.Clone(names)
	slices.SortFunc(names, Compare)
	var b strings.Builder
	for i := 0; i < len(names); {
		stem, first := numbered(names[i])
		last := i
		for first > 0 && last+1 < len(names) && names[last+1] == stem+strconv.Itoa(first+last+1-i) {
			last++
		}
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(names[i])
		if last > i {
			b.WriteString("…" + strconv.Itoa(first+last-i))
		}
		i = last + 1
	}
	return b.String()
}

// Compare orders names by their numbers: node-2 comes before node-10.
func Compare(a, b string) int {
	stem, n := numbered(a)
	other, m := numbered(b)
	return cmp.Or(strings.Compare(stem, other), cmp.Compare(n, m), strings.Compare(a, b))
}

// Parse returns the names that Format has written.
func Parse(nodes string) (names []string) {
	for part := range strings.SplitSeq(nodes, ",") {
		from, to, ranged := strings.Cut(part, "…")
		stem, first := numbered(from)
		last, err := strconv.Atoi(to)
		if !ranged || first == 0 || err != nil || last < first || last-first >= mostNodes {
			if part != "" {
				names = append(names, part)
			}
			continue
		}
		for i := first; i <= last; i++ {
			names = append(names, stem+strconv.Itoa(i))
		}
	}
	return names
}

// numbered splits "node-12" into its stem and its number. The number is 0 if the name has none, or if it is not written like a
// node's number, as with a leading zero.
func numbered(name string) (stem string, n int) {
	stem = strings.TrimRight(name, "0123456789")
	digits := name[len(stem):]
	if n, err := strconv.Atoi(digits); err == nil && strconv.Itoa(n) == digits {
		return stem, n
	}
	return name, 0
}

// Names returns the names of nodes.
func Names[N interface{ Name() string }](nodes []N) []string {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Name()
	}
	return names
}
