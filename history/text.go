package history

import (
	"fmt"
	"strings"

	"github.com/distkit/dist/internal/check"
)

// shownMost is the maximum number of lost writes, or of client errors, shown in a failure.
const shownMost = 5

// list formats operations, one per line.
func list[In, Out comparable](ops []check.Op[In, Out]) string {
	var b strings.Builder
	for _, o := range ops {
		fmt.Fprintf(&b, "\n  %s", Operation[In, Out](o))
	}
	return b.String()
}

// label returns the prefix for a failure message about one key's part of the history.
func label(key string) string {
	if key == "" {
		return ""
	}
	return key + ": "
}
