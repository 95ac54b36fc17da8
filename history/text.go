package history

import (
	"fmt"
	"strings"

	"github.com/distkit/dist/internal/check"
)

// shownMost is how many lost writes, or errors of clients, a failure shows.
const shownMost = 5

// list shows operations, a line each.
func list[In, Out comparable](ops []check.Op[In, Out]) string {
	var b strings.Builder
	for _, o := range ops {
		fmt.Fprintf(&b, "\n  %s", Operation[In, Out](o))
	}
	return b.String()
}

// label begins a failure of one part.
func label(key string) string {
	if key == "" {
		return ""
	}
	return key + ": "
}
