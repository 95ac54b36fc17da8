package gobuild

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// WithSearchPath returns env with the PATH that a program's key path describes. It skips an entry with an unset variable.
func WithSearchPath(env, entries []string) []string {
	if len(entries) == 0 {
		return env
	}
	var dirs []string
	for _, entry := range entries {
		unset := false
		dir := os.Expand(entry, func(name string) string {
			unset = unset || value(env, name) == ""
			return value(env, name)
		})
		switch {
		case unset:
		case strings.ContainsAny(entry, "*?["):
			matches, _ := filepath.Glob(dir) // a malformed pattern matches nothing
			slices.SortFunc(matches, func(a, b string) int { return cmp.Or(leadingNumber(b, dir)-leadingNumber(a, dir), cmp.Compare(b, a)) })
			dirs = append(dirs, matches...)
		default:
			dirs = append(dirs, dir)
		}
	}
	return append(slices.Clip(env), "PATH="+strings.Join(dirs, string(filepath.ListSeparator)))
}

// leadingNumber returns the number with which the part of a match begins that the first wildcard stands for, so that 15 sorts
// above 9.6. It returns 0 if there is none.
func leadingNumber(match, pattern string) (n int) {
	fmt.Sscanf(match[min(max(strings.IndexAny(pattern, "*?["), 0), len(match)):], "%d", &n)
	return n
}
