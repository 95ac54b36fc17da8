// Package lazy compiles regular expressions on first use. Every node is a new process of the test binary, so
// compiling them during initialization would slow down the start of each node.
package lazy

import (
	"regexp"
	"sync"
)

// Regexp returns a function that compiles the pattern on its first call, and panics if the pattern is invalid.
// The function is safe for concurrent use.
func Regexp(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}
