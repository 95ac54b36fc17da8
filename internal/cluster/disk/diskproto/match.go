package diskproto

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/fault/point"
)

// Covers reports whether a fault applies to a kind of operation at a crash point, apart from the names of its files.
func (f Fault) Covers(op Op, at string) bool {
	return (f.Ops == 0 || f.Ops&op != 0) && (f.Point == "" || point.Selects(f.Point, at))
}

// maxExamples is how many names are shown for a pattern that matches no file.
const maxExamples = 30

// MatchAny reports whether a pattern matches any of some paths. If not, it returns examples of them: first the paths that match
// the pattern's last element, then the shallowest.
func MatchAny(pattern string, names []string) (ok bool, examples []string) {
	whole, last := Fault{Files: pattern}, Fault{Files: filepath.Base(strings.TrimRight(pattern, "/*"))}
	if slices.ContainsFunc(names, whole.Matches) {
		return true, nil
	}
	ranks := make(map[int][]string)
	for _, name := range names {
		rank := strings.Count(name, "/")
		if last.Matches(name) {
			rank = -1
		}
		ranks[rank] = append(ranks[rank], name)
	}
	for _, rank := range slices.Sorted(maps.Keys(ranks)) {
		slices.Sort(ranks[rank])
		examples = append(examples, ranks[rank]...)
	}
	if len(examples) > maxExamples {
		examples = append(examples[:maxExamples], "...")
	}
	return false, examples
}
